//! The builder of `Sender::schedule`.

use std::time::{Duration, SystemTime};

use ssbroker::{Body, Delivery, ErrorKind, HandlerResult, Sender, with_state};
use tokio_util::task::AbortOnDropHandle;

use super::seconds;
use crate::pump::stage::Stage;

const HOUR: Duration = Duration::from_secs(3_600);

#[tokio::test(start_paused = true)]
async fn a_schedule_commits_with_its_transaction() {
    let stage = Stage::start().await;
    let (orders, broker) = (stage.broker.sender("web", "orders"), &mut &stage.broker);
    let mut tx = stage.broker.begin().await.unwrap();
    orders
        .schedule("undone")
        .after(Duration::ZERO)
        .save(&mut tx, "DEFAULT", Body::utf16("undone"))
        .await
        .unwrap();
    tx.rollback().await.unwrap();
    let mut tx = stage.broker.begin().await.unwrap();
    let soon = orders.key(7).schedule("soon").after(Duration::from_millis(1_500));
    soon.save(&mut tx, "DEFAULT", Body::utf16("first")).await.unwrap();
    soon.after(HOUR).keep_due().save(&mut tx, "DEFAULT", Body::utf16("second")).await.unwrap();
    let year_2100 = SystemTime::UNIX_EPOCH + Duration::from_secs(4_102_444_800);
    orders.schedule("far").at(year_2100).save(&mut tx, "DEFAULT", Body::empty()).await.unwrap();
    tx.commit().await.unwrap();
    orders
        .schedule("nightly")
        .cron("0 2 * * *")
        .time_zone("Asia/Kolkata")
        .save(broker, "DEFAULT", "x")
        .await
        .unwrap();
    seconds(1).await;
    assert_eq!(stage.queued().await, [""; 0]);
    seconds(1).await;
    assert_eq!(stage.queued().await, ["second"]);
    let stored = "due = '21000101' OR time_zone = N'India Standard Time' AND CAST(due AS time) = '20:30'";
    assert_eq!(stage.count(&format!("ssbroker.schedules WHERE {stored}")).await, 2);
    assert!(orders.schedule("far").cancel(broker).await.unwrap());
    assert!(!orders.schedule("soon").cancel(broker).await.unwrap());
}

/// Cancels one reminder and adds another. The first attempt then fails.
async fn replace_reminder(mut job: Delivery, orders: Sender) -> HandlerResult {
    let was_waiting = orders.schedule("old").cancel(&mut job).await?;
    let name = format!("attempt {} found {was_waiting}", job.attempt());
    orders.schedule(name).after(HOUR).save(&mut job, "DEFAULT", "x").await?;
    if job.attempt() == 1 { Err("not yet".into()) } else { Ok(()) }
}

#[tokio::test(start_paused = true)]
async fn a_schedule_commits_with_its_job() {
    let stage = Stage::on_any_server().await;
    let orders = stage.broker.sender("web", "orders");
    orders.schedule("old").after(HOUR).save(&mut &stage.broker, "DEFAULT", "x").await.unwrap();
    let worker = stage.broker.worker("dbo.Inbox", with_state(orders.clone(), replace_reminder)).jobs(2);
    let _worker = AbortOnDropHandle::new(tokio::spawn(worker.run_forever()));
    orders.send("DEFAULT", "go").await.unwrap();
    stage.has(1, "ssbroker.schedules WHERE name = N'attempt 2 found true'").await;
    assert_eq!(stage.count("ssbroker.schedules").await, 1);
}

#[tokio::test(start_paused = true)]
async fn errors_have_a_kind_and_name_their_cause() {
    let stage = Stage::on_any_server().await;
    let orders = stage.broker.sender("web", "orders");
    for (schedule, kind, cause) in [
        (orders.schedule("n"), ErrorKind::Config, "needs a time"),
        (orders.schedule("n").after(Duration::MAX), ErrorKind::Config, "68 years"),
        (orders.schedule("n").cron("0 0 30 2 *"), ErrorKind::Config, "never matches"),
        (orders.schedule("n").cron("@daily").time_zone("Atlantis"), ErrorKind::Config, "Atlantis"),
        (orders.key(7).schedule("n").cron("@daily"), ErrorKind::Config, "@key"),
        (orders.delay(HOUR).schedule("n").after(HOUR), ErrorKind::Config, "`delay`"),
        (
            orders.clone().broker_instance("CURRENT DATABASE").schedule("n").after(HOUR),
            ErrorKind::Config,
            "`broker_instance`",
        ),
        (orders.clone().contract("other").schedule("n").after(HOUR), ErrorKind::MessageRefused, "contract"),
    ] {
        let error = schedule.save(&mut &stage.broker, "DEFAULT", "x").await.unwrap_err();
        assert!(error.kind() == kind && error.to_string().contains(cause), "{error:?}");
    }
    let empty = Stage::empty_on_any_server().await;
    let error = orders.schedule("n").cancel(&mut &empty.broker).await.unwrap_err();
    assert!(
        error.kind() == ErrorKind::ObjectMissing && error.to_string().contains("ssbroker setup"),
        "{error:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_deadlock_between_two_names_can_be_retried() {
    let stage = Stage::on_any_server().await;
    let orders = stage.broker.sender("web", "orders");
    let cancel_both = async |names: [&str; 2]| {
        let mut tx = stage.broker.begin().await?;
        for name in names {
            orders.schedule(name).cancel(&mut tx).await?;
            seconds(1).await;
        }
        tx.commit().await
    };
    let (first, second) = tokio::join!(cancel_both(["a", "b"]), cancel_both(["b", "a"]));
    assert!(first.is_ok() != second.is_ok());
    assert!(first.and(second).unwrap_err().is_retryable());
}
