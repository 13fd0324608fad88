//! The jobs, delayed messages and events in a database of commit 0021b412 take effect once after `setup upgrade`.

use std::time::Duration;

use ssbroker::{Delivery, HandlerError, HandlerResult};
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

use super::common::database::{UPGRADE, restore};
use super::releases::v0_2_0::RELEASE;
use crate::pump::stage::Stage;

const MINUTE: Duration = Duration::from_secs(60);

async fn released() -> Stage {
    let done = "CREATE TABLE dbo.Done (body nvarchar(50), attempt int);";
    let new = "EXEC ssbroker.send N'//Web', N'//Mails', N'postponed';";
    RELEASE.restore_with(&[done, include_str!("written/rows.sql"), new]).await
}

async fn store_and_reply(delivery: Delivery) -> HandlerResult {
    let (body, attempt) = (delivery.message().body.to_text()?, i64::from(delivery.attempt()));
    if (body.as_str(), attempt) == ("postponed", 1) {
        return Err(HandlerError::retry_after(Duration::from_secs(1), "not yet"));
    }
    delivery
        .execute("INSERT INTO dbo.Done VALUES (@P1, @P2)", &[body.as_str().into(), attempt.into()])
        .await?;
    delivery.reply("DEFAULT", &*body).await
}

/// The jobs that have taken effect, each with its attempt.
async fn done(stage: &Stage) -> String {
    let rows = stage.sql("SELECT CONCAT(body, N' ', attempt) FROM dbo.Done ORDER BY body;").await;
    rows.iter().map(|row| row.get::<String>(0).unwrap()).collect::<Vec<_>>().join(", ")
}

/// Runs a worker for the jobs.
async fn assert_each_runs_once_at_its_time(stage: &Stage) {
    let worker = stage.broker.worker("dbo.Mails", store_and_reply).jobs(4);
    let _worker = AbortOnDropHandle::new(tokio::spawn(worker.run_forever()));
    stage.has(3, "dbo.Done").await;
    assert_eq!(done(stage).await, "due 2, expired 2, postponed 2");
    sleep(11 * MINUTE).await;
    assert_eq!(done(stage).await, "delayed 1, due 2, expired 2, postponed 2, scheduled 1");
    // The last job waits for an hour.
    stage.sql("UPDATE ssbroker.work_items SET due = DATEADD(minute, -49, due);").await;
    stage.has(6, "dbo.Done").await;
    assert_eq!(done(stage).await, "delayed 1, due 2, expired 2, postponed 2, scheduled 1, waiting 2");
    for rest in
        ["ssbroker.work_items", "ssbroker.dead_letters", "ssbroker.delayed_messages", "ssbroker.unsent"]
    {
        assert_eq!(stage.count(rest).await, 0, "{rest}");
    }
    assert_eq!(stage.count("dbo.Web WHERE message_type_name = N'DEFAULT'").await, 6);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn stored_jobs_and_delayed_messages_run_after_an_upgrade() {
    let stage = released().await;
    assert!(stage.succeed(&UPGRADE).await.contains("the table of work items"));
    assert_each_runs_once_at_its_time(&stage).await;
    assert_eq!(stage.finding("objects-outdated").await, None);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_keeps_unread_events_and_the_scripts_of_that_commit_do_not_undo_it() {
    let stage = restore(RELEASE.scripts()).await;
    let insert =
        |id| format!("INSERT INTO dbo.Orders VALUES ({id}, 0); INSERT INTO dbo.Prices VALUES ({id}, 0);");
    stage.sql(&insert(1)).await;
    RELEASE.upgrade_and_repeat_script(&stage).await;
    assert!(stage.succeed(&UPGRADE).await.contains(r#""upgraded":[]"#));
    stage.sql(&insert(2)).await;
    for queue in ["ssbroker_watch.Orders_search", "ssbroker_watch.Prices"] {
        let events = stage.receive(queue, 2).await;
        assert!(events.len() == 2 && events.iter().all(|it| it.starts_with(r#"{"op":"c""#)), "{events:?}");
    }
    assert_eq!(stage.finding("watch-stale").await, None);
}
