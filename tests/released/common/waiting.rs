//! Messages wait in every place that a schema version has, and each is handled once after the upgrade. Before it,
//! programs refuse a schema that is too old.

use std::time::Duration;

use ssbroker::client::{Body, PoisonPolicy, PoolOptions, RetrySchedule};
use ssbroker::{Delivery, HandlerResult};
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

use super::Release;
use super::database::UPGRADE;
use crate::pump::stage::Stage;
use crate::support::within;

const WAITING: &str = include_str!("waiting.sql");
const IN_EVERY_SCHEMA: [&str; 7] = ["dead letter", "delayed", "job", "pending", "retry", "unread", "unsent"];

/// The queue of `//Hooks` is disabled, so the pump holds the first message.
const WAITING_FOR_PUMP: &str = "
    EXEC ssbroker.send N'//Web', N'//Hooks', N'held', @key = N'7';
    EXEC ssbroker.send N'//Web', N'//Invoices', N'scheduled', @after_seconds = 60;";
const WITH_PUMP: [&str; 2] = ["held", "scheduled"];

#[tokio::main(flavor = "current_thread", start_paused = true)]
pub(in crate::released) async fn waiting_messages(release: Release) {
    let (stage, texts) = restore_waiting(release).await;
    stage.succeed(&UPGRADE).await;
    assert_each_is_handled_once(&stage, texts).await;
}

/// For a schema that is too old for today's programs.
#[tokio::main(flavor = "current_thread", start_paused = true)]
pub(in crate::released) async fn refusal(release: Release) {
    let (stage, texts) = restore_waiting(release).await;
    let broker = &stage.broker;

    let errors = [
        within(broker.worker("dbo.Invoices", store).run_forever()).await.unwrap_err(),
        within(broker.worker("dbo.Mails", store).jobs(1).run_forever()).await.unwrap_err(),
        broker.sender("//Web", "//Invoices").send("DEFAULT", Body::utf16("refused")).await.unwrap_err(),
    ];
    for error in errors {
        assert!(error.to_string().contains("`ssbroker setup upgrade --yes`"), "{error}");
    }
    assert_eq!(stage.count("dbo.Done").await, 0);

    stage.succeed(&UPGRADE).await;
    assert_each_is_handled_once(&stage, texts).await;
}

/// Returns the database and the texts of its messages.
async fn restore_waiting(release: Release) -> (Stage, Vec<&'static str>) {
    let stage = release.restore_with(&[WAITING]).await;
    let mut texts = IN_EVERY_SCHEMA.to_vec();
    if release.schema > 0 {
        stage.sql(WAITING_FOR_PUMP).await;
        texts.extend(WITH_PUMP);
    }
    (stage, texts)
}

async fn store(delivery: Delivery) -> HandlerResult {
    let body = delivery.message().body.as_bytes().to_vec();
    delivery.execute("INSERT INTO dbo.Done VALUES (CAST(@P1 AS nvarchar(50)))", &[body.into()]).await?;
    Ok(())
}

/// Also sends a new message.
async fn assert_each_is_handled_once(stage: &Stage, mut texts: Vec<&str>) {
    let broker = &stage.broker;
    broker.share_dialogs("//Invoices");
    broker.sender("//Web", "//Invoices").send("DEFAULT", Body::utf16("new")).await.unwrap();
    texts.push("new");

    stage.sql("ALTER QUEUE dbo.Hooks WITH STATUS = ON;").await;
    stage.succeed(&["dlq", "requeue", "--all", "--yes"]).await;
    stage.succeed(&["unsent", "resend", "--all", "--yes"]).await;
    sleep(Duration::from_secs(90)).await;
    // A database without the pump needs a program for this.
    broker.dialog_pool(PoolOptions::default()).unwrap().send_due().await.unwrap();

    let retrying = PoisonPolicy::default().with_retries(RetrySchedule::default());
    let workers = [
        broker.worker("dbo.Invoices", store).poison(retrying),
        broker.worker("dbo.Hooks", store),
        broker.worker("dbo.Mails", store).jobs(1),
    ];
    let _workers = workers.map(|worker| AbortOnDropHandle::new(tokio::spawn(worker.run_forever())));
    stage.has(texts.len(), "dbo.Done").await;
    // A duplicate would arrive meanwhile.
    sleep(Duration::from_secs(30)).await;

    let rows = stage.sql("SELECT body FROM dbo.Done ORDER BY body;").await;
    let done: Vec<String> = rows.iter().map(|row| row.get(0).unwrap()).collect();
    texts.sort_unstable();
    assert_eq!(done, texts);
    for table in ["dead_letters", "delayed_messages", "retries", "unsent", "work_items"] {
        assert_eq!(stage.count(&format!("ssbroker.{table}")).await, 0, "{table}");
    }
}
