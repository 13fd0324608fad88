//! Jobs in the console, beside a worker that runs them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ssbroker::client::setup::Table;
use ssbroker::client::{Body, PoisonPolicy};
use ssbroker::{Delivery, HandlerResult};
use tokio::sync::{Semaphore, oneshot};

use super::{Console, LETTERS, field, number, send, start_with_tables};

const JOBS: &str = "SELECT COUNT(*) FROM ssbroker.work_items";

#[tokio::test]
async fn failed_jobs_are_run_now_or_dead_lettered_and_a_running_one_is_left_alone() {
    let server = start_with_tables().await;
    server.owner.ensure_tables(&[Table::WorkItems]).await.unwrap().into_result().unwrap();
    for body in ["slow", "mail", "mail", "spam"] {
        send(&server, Body::utf8(body)).await;
    }
    let (is_fixed, may_finish) = (Arc::new(AtomicBool::new(false)), Arc::new(Semaphore::new(0)));
    let shared = (is_fixed.clone(), may_finish.clone());
    let handler = move |delivery: Delivery| {
        let (is_fixed, may_finish) = shared.clone();
        async move {
            match delivery.message().body.as_bytes() {
                b"slow" => drop(may_finish.acquire().await?),
                b"mail" if is_fixed.load(Ordering::SeqCst) => {}
                _ => return Err("the mail server answered 451".into()),
            }
            HandlerResult::Ok(())
        }
    };
    let policy = PoisonPolicy::default().with_retry_delay(Duration::from_secs(3_600));
    let (stop, stopped) = oneshot::channel::<()>();
    let worker = server.owner.worker("dbo.OrderQueue", handler).jobs(4).poison(policy);
    let worker = tokio::spawn(worker.run_until(stopped));

    let console = Console::start(&server).await;
    let texts = ["Something needs attention", "another attempt is pending for 3 failed messages", "451"];
    console.shows("/", &texts).await;
    console.shows("/retries", &["1 running, 0 waiting, 3 delayed"]).await;
    let id = |body: &str| {
        format!(
            "SELECT CAST(id AS int) FROM ssbroker.work_items WHERE message_body = CAST('{body}' AS varbinary(9))"
        )
    };
    let (slow, spam) = (number(&server, &id("slow")).await, number(&server, &id("spam")).await);

    // The form also names the running job, as that of a page from before its retry would.
    let fields = [("jobs", &*format!("{slow} {spam}")), ("action", "dead-letter")];
    console.submit("/retries/change", &fields, "Moved 1 message to the dead letters").await;
    assert_eq!(number(&server, &format!("{LETTERS} WHERE attempts = 1 AND reason LIKE N'%451'")).await, 1);
    assert_eq!(number(&server, JOBS).await, 3);

    is_fixed.store(true, Ordering::SeqCst);
    let question = console.shows("/retries/confirm?action=run", &["Run 2 messages now?"]).await;
    let fields = ["jobs", "action"].map(|name| (name, field(&question, name)));
    console.submit("/retries/change", &fields, "Made 2 messages due now.").await;
    console.shows("/retries", &["1 running, 0 waiting, 0 delayed"]).await;
    may_finish.add_permits(1);
    console.shows("/retries", &["No job is running"]).await;
    drop(stop);
    worker.await.unwrap().unwrap();
    assert_eq!((number(&server, JOBS).await, number(&server, LETTERS).await), (0, 1));
}
