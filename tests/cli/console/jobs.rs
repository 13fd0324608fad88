//! Jobs in the console, beside a worker that runs them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ssbroker::client::{Body, PoisonPolicy};
use ssbroker::{Delivery, HandlerResult};
use tokio::sync::{Semaphore, oneshot};

use super::{Console, LETTERS, add_letters, field, number, send, tab};
use crate::cli::job_ids::kill_and_cancel;
use crate::cli::jobs::{add_jobs, start_with_jobs};

const JOBS: &str = "SELECT COUNT(*) FROM ssbroker.work_items";

#[tokio::test]
async fn failed_jobs_are_run_now_or_dead_lettered_and_a_running_one_is_left_alone() {
    let server = start_with_jobs().await;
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
    console.shows("/retries", &[&tab("Running", 1), &tab("Due", 0), &tab("Waiting", 3)]).await;
    let id = |body: &str| {
        format!(
            "SELECT CAST(id AS int) FROM ssbroker.work_items WHERE message_body = CAST('{body}' AS varbinary(9))"
        )
    };
    let (slow, spam) = (number(&server, &id("slow")).await, number(&server, &id("spam")).await);

    console.shows(&format!("/retries/job?id=jobs-{slow}"), &["Running time", "Host", ">slow<"]).await;

    // The form also names the running job, as that of a page from before its retry would.
    let fields = [("jobs", &*format!("{slow} {spam}")), ("action", "dead-letter")];
    console.submit("/retries/change", &fields, "Moved 1 message to the dead letters").await;
    assert_eq!(number(&server, &format!("{LETTERS} WHERE attempts = 1 AND reason LIKE N'%451'")).await, 1);
    assert_eq!(number(&server, JOBS).await, 3);

    is_fixed.store(true, Ordering::SeqCst);
    let question = console.shows("/retries/confirm?action=run", &["Run 2 messages now?"]).await;
    let fields = ["jobs", "action"].map(|name| (name, field(&question, name)));
    console.submit("/retries/change", &fields, "Made 2 messages due now.").await;
    console.shows("/retries", &[&tab("Running", 1), &tab("Unfinished", 1)]).await;
    may_finish.add_permits(1);
    console.shows("/retries", &["No job is running"]).await;
    drop(stop);
    worker.await.unwrap().unwrap();
    assert_eq!((number(&server, JOBS).await, number(&server, LETTERS).await), (0, 1));
}

/// The address of the first link with this attribute or label.
fn link(page: &str, mark: &str) -> String {
    let (before, _) = page.split_once(mark).unwrap_or_else(|| panic!("{mark} in {page}"));
    before.rsplit("href=\"").next().unwrap().split('"').next().unwrap().replace("&amp;", "&")
}

#[tokio::test]
async fn every_cause_is_shown_and_a_cancelled_one_is_not_requeued_with_the_others() {
    let server = start_with_jobs().await;
    let busy = "SELECT TOP (1100) N'mail', CONCAT(N'mailbox ', ROW_NUMBER() OVER (ORDER BY (SELECT NULL)), N' is busy') \
                FROM sys.objects AS a, sys.types AS b, sys.types AS c";
    add_jobs(&server, busy).await;
    add_jobs(&server, "VALUES (N'to <ann>', N'KeyError: 7'), (N'to bob', N'KeyError: address')").await;
    let console = Console::start(&server).await;
    let page = console
        .shows("/retries", &["mailbox # is busy", "KeyError: address", &tab("Waiting", "1,102")])
        .await;
    let second = console.get(&link(&page, "rel=\"next\"")).await.text();
    assert!(second.contains("mailbox 51 is") && !second.contains("mailbox 50 is"), "{second}");

    let found = console.shows("/retries?q=%3Cann", &[&tab("Unfinished", 1), "to &lt;ann&gt;"]).await;
    console.shows(&link(&found, ">1101<"), &["Last error", "KeyError: 7", "to &lt;ann&gt;"]).await;

    let group = console.shows(&link(&page, ">KeyError: address<"), &[&tab("Unfinished", 1), "to bob"]).await;
    let question = console.shows(&link(&group, ">Cancel all…"), &["Cancel 1 message?"]).await;
    let fields = ["jobs", "queue", "action"].map(|name| (name, field(&question, name)));
    console.submit("/retries/change", &fields, "Cancelled 1 message.").await;
    assert_eq!(number(&server, &format!("{LETTERS} WHERE cause = N'cancelled'")).await, 1);
    console
        .shows("/dead-letters/confirm?action=requeue", &["leaves out 1 cancelled job", "Nothing to do"])
        .await;
    console.shows("/dead-letters/confirm?action=requeue&cause=cancelled", &["Requeue 1 dead letter?"]).await;
}

#[tokio::test]
async fn a_queue_is_limited_and_resumed_and_its_backlog_is_moved_only_during_a_pause() {
    let server = start_with_jobs().await;
    server.batch("EXEC ssbroker.set_jobs N'dbo.OrderQueue', @paused = 1, @max_running = 3, @reason = N'migration';").await;
    send(&server, Body::utf8("newsletter")).await;
    let console = Console::start(&server).await;
    let submit = async |fields: &[(&str, &str)], outcome: &str| {
        console
            .submit("/retries/settings", &[&[("queue", "[dbo].[OrderQueue]")][..], fields].concat(), outcome)
            .await;
    };
    console.shows("/retries?q=newsletter", &["migration", "does not cover the 1 message"]).await;
    submit(&[("action", "move")], "Turned 0 messages into jobs, and left 1").await;
    server.batch("UPDATE ssbroker.job_queues SET consumer_seen = SYSUTCDATETIME();").await;
    submit(&[("action", "move")], "Turned 1 message into jobs.").await;
    console.shows("/retries?q=newsletter", &[&tab("Due", 1)]).await;

    // The form was opened before max running was set.
    let form =
        |rate| [("action", "set"), ("max-running", "none"), ("old-max-running", "none"), ("rate", rate)];
    let invalid = [&[("queue", "[dbo].[OrderQueue]"), ("keep", "2d")][..], &form("fast")].concat();
    let rejected = console.post("/retries/settings", &invalid).await;
    let page = rejected.text();
    assert!(rejected.status == 422 && page.contains("a rate is a number"), "{page}");
    let kept = ["rate", "keep", "max-running", "old-max-running"].map(|name| field(&page, name));
    assert_eq!(kept, ["fast", "2d", "none", "none"]);

    submit(&form("5/s"), "max running 3, rate 5/s").await;
    submit(&[("action", "resume")], "Resumed").await;
    assert_eq!(number(&server, "SELECT COUNT(paused) FROM ssbroker.job_queues").await, 0);
}

#[tokio::test]
async fn quoted_values_and_stack_traces_split_no_group() {
    let server = start_with_jobs().await;
    let job = |error: &str, frame: &str| format!("(N'mail', N'{error}\nStack trace:\n{frame}')");
    let jobs = [
        job("no mailbox ''ann''", "  at send"),
        job("no mailbox ''bob''", "OSError: resend"),
        job("KeyError: ''price''", "  at <render>"),
    ];
    add_jobs(&server, &format!("VALUES {}", jobs.join(", "))).await;
    let console = Console::start(&server).await;
    let page = console.shows("/retries", &[">no mailbox '#'</a>", ">KeyError: 'price'</a>"]).await;
    assert!(!page.contains("Stack trace"), "{page}");
    console.shows(&link(&page, ">no mailbox '#'<"), &[&tab("Unfinished", 2)]).await;
    console.shows(&link(&page, ">3</a>"), &["Stack trace:\n  at &lt;render&gt;"]).await;
}

#[tokio::test]
async fn a_cancelled_job_is_no_failure_even_after_it_is_requeued() {
    let server = start_with_jobs().await;
    add_jobs(&server, "VALUES (N'ann', N'busy'), (N'bob', N'busy'), (N'cy', N'down')").await;
    for command in [&["jobs", "cancel", "1", "2"][..], &["dlq", "requeue", "1"]] {
        assert_eq!(server.run(command).await.code, Some(0));
    }
    let console = Console::start(&server).await;
    let tile = |count: &str| format!("dead-letters?cause=failed\">{count}</a>");
    let page =
        console.shows("/", &[&tile("0"), "pending for 1 failed message; the most common error: down"]).await;

    // Each count leads to a list of the same length.
    assert!(page.contains("only=jobs\">1</a>") && page.contains("only=retries\">1</a>"), "{page}");
    for only in ["jobs", "retries"] {
        let list = console.shows(&format!("/retries?only={only}"), &[&tab("Unfinished", 1), ">cy<"]).await;
        assert!(!list.contains(">ann<"), "{list}");
        console.shows(&link(&list, ">Cancel all…"), &["Cancel 1 message?"]).await;
    }
    console.shows("/dead-letters?cause=failed", &["Nothing matches"]).await;

    add_letters(&server, "SELECT N'bad' FROM GENERATE_SERIES(1, 1001)").await;
    console.shows("/", &[&tile("1,001")]).await;
}

#[tokio::test]
async fn a_failed_job_has_a_tab_and_keeps_its_id() {
    const JOB_ID: &str = "data-label=\"Job id\">2<";
    let server = start_with_jobs().await;
    kill_and_cancel(&server).await;
    let console = Console::start(&server).await;

    console.shows("/retries", &[&tab("Failed", 1), "/retries?state=failed"]).await;
    let page = console.shows("/retries?state=failed", &[&tab("Waiting", 1), JOB_ID, ">bob<"]).await;
    assert!(!page.contains(">ann<") && !page.contains(">eve<"), "{page}");
    console.shows("/find?q=bob", &[JOB_ID, "Dead letter 1"]).await;
    console.shows("/dead-letters/message?id=1", &["Job id</dt><dd>2<"]).await;

    let cancelled = console.shows("/retries/job?id=jobs-1", &["This job was cancelled"]).await;
    console.shows(&link(&cancelled, ">Open dead letter 2<"), &["Job id</dt><dd>1<"]).await;

    // The tab's buttons spare the cancelled job, which it does not show.
    let delete = "/dead-letters/confirm?cause=failed&amp;action=delete";
    assert!(page.contains(delete), "{page}");
    console.shows(&delete.replace("&amp;", "&"), &["Delete 1 dead letter?", JOB_ID]).await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_queue_whose_jobs_all_run_is_not_said_to_be_stalled() {
    let server = start_with_jobs().await;
    add_jobs(&server, "VALUES (N'ann', NULL)").await;
    server.batch("UPDATE ssbroker.work_items SET lease = NEWID(), leased_until = due").await;
    let console = Console::start(&server).await;
    console.shows("/", &["all running"]).await;

    add_jobs(&server, "VALUES (N'bob', N'no')").await;
    console.shows("/", &["not draining"]).await;
}
