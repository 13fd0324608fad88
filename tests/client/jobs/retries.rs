//! What counts as a failure of a job, and what each setting about retries replaces.

use std::time::Duration;

use ssbroker::client::setup::{QueueSettings, Topology};
use ssbroker::client::{PoisonAction, PoisonPolicy, Table};
use ssbroker::testing::{Decision, TestBroker};
use ssbroker::{Delivery, HandlerError, HandlerResult, try_handler, with_json, with_state};
use tokio::time::{Instant, sleep};

use super::{
    Calls, DEAD, DONE, HOUR, JOBS, QUEUE, Shop, drain, seconds, shop, shop_on_any_server, spawn, store, text,
};
use crate::support::{Log, TABLES_WITHOUT_PUMP};

const MOMENT: Duration = Duration::from_millis(20);

async fn postpone(delivery: Delivery, calls: Calls) -> HandlerResult {
    calls.note(&delivery);
    Err(HandlerError::retry_after(seconds(1), "not yet"))
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_job_that_postpones_itself_1_000_times_and_then_fails_runs_again_within_two_seconds() {
    for policy in [None, Some(PoisonPolicy::new(2, PoisonAction::Park))] {
        let (shop, calls) = (shop().await, Calls::default());
        shop.send_jobs("job", 1).await;
        let handler = with_state(calls.clone(), async |delivery: Delivery, calls: Calls| {
            calls.note(&delivery);
            match delivery.attempt() {
                ..=1_000 => Err(HandlerError::retry_after(MOMENT, "not yet")),
                1_001 => Err("the service answered 500".into()),
                _ => store(delivery).await,
            }
        });
        let worker = policy
            .into_iter()
            .fold(shop.admin.worker(QUEUE, handler).jobs(2), |it, policy| it.poison(policy));
        let handle = worker.handle();
        drain(worker).await;
        assert_eq!((calls.attempts(), shop.count(DONE).await), (Vec::from_iter(1..=1_002), 1));
        let calls = calls.all();
        // The requests that release and take the job add a few milliseconds.
        assert!(calls[1_001].0 - calls[1_000].0 <= seconds(2) + MOMENT, "{:?}", &calls[1_000..]);
        assert_eq!((handle.stats().failures, handle.stats().outages), (1, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn postponements_are_counted_across_restarts_and_do_not_start_the_day() {
    let (shop, calls) = (shop_on_any_server().await, Calls::default());
    shop.send_jobs("job", 1).await;
    for restart in 1..=3 {
        let worker = shop.replica().await.worker(QUEUE, with_state(calls.clone(), postpone)).jobs(2);
        worker.run_until(calls.until(2 * restart)).await.unwrap();
    }
    assert_eq!(calls.attempts(), [1, 2, 3, 4, 5, 6]);
    assert_eq!(
        shop.count(&format!("{JOBS} WHERE postponements = 6 AND attempts = 0 AND first_failed IS NULL"))
            .await,
        1
    );
}

#[tokio::test(start_paused = true)]
async fn postponements_do_not_open_the_circuit_breaker() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.send_jobs("job", 20).await;
    let _worker =
        spawn(shop.admin.worker(QUEUE, with_state(calls.clone(), postpone)).breaker(3, HOUR).jobs(1));
    sleep(seconds(3)).await;
    assert!(calls.all().len() >= 40, "{} calls", calls.all().len());
}

#[tokio::test(start_paused = true)]
async fn doctor_warns_of_a_job_that_was_tried_100_times() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.send_jobs("job", 1).await;
    let _worker = spawn(shop.replica().await.worker(QUEUE, with_state(calls.clone(), postpone)).jobs(2));
    for (tries, is_reported) in [(95, false), (101, true)] {
        calls.until(tries).await;
        let report =
            ssbroker::diagnosis::judge(&shop.admin.snapshot(None).await.unwrap(), &Default::default());
        let about_jobs: Vec<_> = report
            .findings
            .iter()
            .map(|it| it.id)
            .filter(|id| id.starts_with("jobs-") && *id != "jobs-stored")
            .collect();
        assert_eq!(about_jobs, Vec::from_iter(is_reported.then_some("jobs-postponed")));
    }
}

#[tokio::test(start_paused = true)]
async fn a_job_that_has_failed_for_a_day_still_gets_ten_attempts() {
    let shop = shop().await;
    shop.send_jobs("job", 1).await;
    let _worker = spawn(shop.admin.worker(QUEUE, async |_: Delivery| Err("it is bad".into())).jobs(2));
    shop.expect(&format!("{JOBS} WHERE attempts = 1"), 1, seconds(1)).await;
    shop.run("UPDATE ssbroker.work_items SET first_failed = DATEADD(day, -3, first_failed)").await;
    shop.expect(DEAD, 1, HOUR / 3).await;
    assert_eq!(shop.letters().await, [("attempts".into(), 10, "it is bad".into())]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn twenty_attempts_outlast_an_outage() {
    let shop = shop().await;
    shop.send_jobs("job", 100).await;
    let end = Instant::now() + seconds(30);
    let handler = move |delivery: Delivery| async move {
        if Instant::now() < end { Err("the mail server is down".into()) } else { store(delivery).await }
    };
    drain(shop.admin.worker(QUEUE, handler).jobs(32).poison(PoisonPolicy::new(20, PoisonAction::Park))).await;
    assert_eq!((shop.count(DONE).await, shop.count(DEAD).await), (100, 0));
}

#[tokio::test(start_paused = true)]
async fn json_of_another_shape_waits_for_a_newer_replica_and_other_text_is_refused() {
    for way in ["json", "with_json", "anyhow", "refuse"] {
        let shop = shop_on_any_server().await;
        let bodies = [r#"{"kind":"new"}"#, r#"{"kind":"#, r#""text" and more"#, "words"];
        shop.admin.sender("web", "orders").send_all(bodies.map(|body| ("DEFAULT", body))).await.unwrap();
        let with_anyhow =
            async |delivery: Delivery| -> anyhow::Result<()> { Ok(delivery.json::<u32>().map(drop)?) };
        let refuses = async |delivery: Delivery| {
            delivery.message().body.to_json::<u32>().map(drop).map_err(HandlerError::refuse)
        };
        let old = match way {
            "json" => {
                spawn(shop.admin.worker(QUEUE, async |it: Delivery| it.json::<u32>().map(drop)).jobs(4))
            }
            "with_json" => spawn(
                shop.admin
                    .worker(QUEUE, with_json(async |_: Delivery, _: u32| Ok::<(), HandlerError>(())))
                    .jobs(4),
            ),
            "anyhow" => spawn(shop.admin.worker(QUEUE, try_handler(with_anyhow)).jobs(4)),
            _ => spawn(shop.admin.worker(QUEUE, refuses).jobs(4)),
        };
        let waiting = i32::from(way != "refuse");
        shop.expect(DEAD, 4 - waiting, seconds(20)).await;
        shop.expect(&format!("{JOBS} WHERE attempts > 1"), waiting, seconds(20)).await;
        drop(old);
        drain(shop.admin.worker(QUEUE, store).jobs(1)).await;
        let expected = if way == "refuse" { vec![] } else { vec![bodies[0]] };
        assert_eq!(shop.texts("SELECT body FROM Done").await, expected, "{way}");
        assert_eq!(shop.letters().await.iter().filter(|it| it.0 == "refused").count(), 4 - expected.len());
    }
}

#[tokio::test(start_paused = true)]
async fn a_delayed_job_without_a_pump_causes_one_warning() {
    for (tables, warnings) in [(&TABLES_WITHOUT_PUMP[..], 1), (&[Table::SendProcedure][..], 0)] {
        let (shop, log) = (Shop::on_any_server(tables).await, Log::capture());
        let later = shop.admin.sender("web", "orders").delay(seconds(5));
        let mut transaction = shop.admin.begin().await.unwrap();
        transaction.send(&later, "DEFAULT", "first").await.unwrap();
        transaction.commit().await.unwrap();
        later.send("DEFAULT", "second").await.unwrap();
        assert_eq!(log.lines_with("Table::SendProcedure").len(), warnings);
    }
}

#[tokio::test(start_paused = true)]
async fn a_test_broker_runs_a_handler_as_a_job_at_a_given_attempt() {
    let topology =
        Topology::new().queue(QUEUE, QueueSettings::default()).service("orders", QUEUE, ["DEFAULT"]);
    let broker = TestBroker::start(&topology, "CREATE TABLE dbo.Done (body nvarchar(50))").await.unwrap();
    broker.sender("orders", "orders").send("DEFAULT", "another").await.unwrap();
    let handler = async |delivery: Delivery| {
        delivery.json::<u32>()?;
        delivery
            .execute(super::STORE, &[format!("{} at {}", text(&delivery), delivery.attempt()).into()])
            .await?;
        match delivery.attempt() {
            1 => Err(HandlerError::retry_after(HOUR, "later")),
            2 => Err("it is down".into()),
            _ => delivery.reply("DEFAULT", "sent").await,
        }
    };
    let run = async |body: &'static str, attempt| {
        broker.handle_job(handler, "orders", "DEFAULT", body, attempt).await
    };
    assert_eq!(run("7", 1).await.unwrap().decision, Decision::RetryAfter(HOUR, "later".into()));
    assert_eq!(run("7", 2).await.unwrap().decision, Decision::Retry("it is down".into()));
    assert!(matches!(run("[7]", 3).await.unwrap().decision, Decision::Retry(_)));
    assert!(matches!(run("seven", 3).await.unwrap().decision, Decision::DeadLetter(_)));
    let handled = run("7", 20).await.unwrap();
    assert_eq!((handled.decision, handled.replies.len(), handled.sent.len()), (Decision::Done, 1, 0));
    assert_eq!(run("7", 0).await.unwrap_err().kind(), ssbroker::ErrorKind::Config);
    let left = "SELECT body FROM Done UNION ALL SELECT N'a job' FROM ssbroker.work_items \
                UNION ALL SELECT CAST(message_body AS varchar(50)) FROM Orders";
    assert_eq!(
        broker.execute(left, &[]).await.unwrap().deserialize::<String>().unwrap(),
        ["7 at 20", "another"]
    );
}
