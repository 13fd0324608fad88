//! The tables of commit 2d4904c and the rows that its program left in them are still usable.

use std::time::Duration;

use ssbroker::client::{PoisonPolicy, QueueName, RetrySchedule, Table};
use ssbroker::{Delivery, HandlerResult};

use super::restore;

async fn store(delivery: Delivery) -> HandlerResult {
    let body = delivery.message().body.as_bytes().to_vec();
    delivery.execute("INSERT INTO dbo.Handled VALUES (CAST(@P1 AS nvarchar(20)))", &[body.into()]).await?;
    Ok(())
}

#[tokio::test]
async fn the_written_tables_are_complete() {
    let tables = [
        Table::DeadLetters,
        Table::Sending,
        Table::DelayedMessages,
        Table::Waiters,
        Table::Retries,
        Table::WorkItems,
        Table::HandledMessages,
        Table::Runs,
        Table::Leases,
    ];
    let restored = restore().await;
    let found = restored.broker.verify_tables(&tables).await.unwrap();
    assert!(found.is_complete(), "{found}");
}

#[tokio::test]
async fn a_feeds_dead_letter_and_a_requeued_one_reach_a_worker() {
    let restored = restore().await;
    // The row was due when it was written, whatever this machine's clock says.
    restored.broker.batch("UPDATE ssbroker.retries SET due = SYSUTCDATETIME()").await.unwrap();
    assert!(restored.command("dlq requeue 1").output().await.unwrap().status.success());
    restored.broker.batch("CREATE TABLE dbo.Handled (body nvarchar(20) NOT NULL)").await.unwrap();
    let worker = restored.broker.worker(QueueName::in_schema("dbo", "Returns").unwrap(), store);
    let worker = worker.poison(PoisonPolicy::default().with_retries(RetrySchedule::default()));
    worker.drain_then_exit(Duration::from_millis(200)).run_forever().await.unwrap();
    for body in ["first", "second"] {
        assert_eq!(restored.count(&format!("dbo.Handled WHERE body = N'{body}'")).await, 1, "{body}");
    }
    assert_eq!(restored.count("ssbroker.dead_letters").await + restored.count("ssbroker.retries").await, 0);
}
