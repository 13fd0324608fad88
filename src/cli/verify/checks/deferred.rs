//! The statements of handlers that travel with the commit.

use super::super::problem::Outcome;
use super::super::scratch::Scratch;
use super::receiving::beside;
use super::sending::TYPE;
use crate::client::{Body, Delivery, HandlerResult, with_state};

/// What the first attempt at each message runs after its INSERT.
const STATEMENTS: [&str; 5] = [
    "SELECT 1;",
    "SELECT 2;",
    "RAISERROR(N'it fails on purpose', 16, 1); SELECT 3;",
    "ROLLBACK TRANSACTION; BEGIN TRANSACTION;",
    "SELECT 4;",
];

async fn handle(delivery: Delivery, insert: String) -> HandlerResult {
    let statement = delivery.message().body.to_text()?;
    let is_first = delivery.attempt() == 1;
    delivery.execute_deferred(insert, &[statement.as_str().into(), is_first.into()]).await?;
    if is_first {
        delivery.execute_deferred(statement, &[]).await?;
    }
    Ok(())
}

pub(super) async fn statements(scratch: &Scratch) -> Outcome<String> {
    scratch.run("CREATE TABLE dbo.t_# (text nvarchar(100) NOT NULL, is_first bit NOT NULL);").await?;
    let insert = scratch.statement("INSERT INTO dbo.t_# VALUES (@P1, @P2);");
    let sender = scratch.sender(&scratch.broker).key("one");
    let worker = || scratch.broker.worker(scratch.name("qb_#"), with_state(insert.clone(), handle));
    for (worker, count) in [(worker().max_messages(10), "5"), (worker().jobs(1), "10")] {
        for statement in STATEMENTS {
            sender.send(TYPE, Body::utf8(statement)).await?;
        }
        beside(worker, scratch.wait_for("SELECT COUNT(*) FROM dbo.t_#;", count)).await?;
    }
    let with_expected_attempt =
        "SELECT COUNT(*) FROM dbo.t_# WHERE is_first = CASE WHEN text LIKE N'SELECT%' THEN 1 ELSE 0 END;";
    scratch.wait_for(with_expected_attempt, "10").await?;
    Ok("deferred statements commit once, and a failure costs only its own message an attempt".to_owned())
}
