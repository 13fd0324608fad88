//! The library resets a connection between two handlers that run SQL, while the transaction of their RECEIVE is open.
//! Microsoft documents that the transaction survives, but says nothing of its savepoints.

use std::time::Duration;

use tokio::sync::mpsc;

use super::super::problem::{Outcome, Problem, same};
use super::super::scratch::Scratch;
use super::receiving::beside;
use crate::client::{Delivery, Error, HandlerError, HandlerResult, with_state};

const ROWS: &str = "SELECT text FROM dbo.t_# ORDER BY text;";
const RECEIVE: &str = "RECEIVE CAST(CAST(message_body AS varchar(50)) AS nvarchar(50)) FROM [qb_#];";

pub(super) async fn keep_savepoints(scratch: &Scratch) -> Outcome<String> {
    scratch.run("CREATE TABLE dbo.t_# (text nvarchar(50) NOT NULL);").await?;
    on_one_session(scratch).await?;
    in_one_batch(scratch).await?;
    Ok("a reset clears the session, and keeps the transaction, its savepoints and its locks".to_owned())
}

/// A worker that misses a savepoint rolls back and tries again, which would hide the problem.
async fn on_one_session(scratch: &Scratch) -> Outcome {
    scratch.enqueue(&["a message"]).await?;
    let session = scratch.session().await?;
    session.run_as_users_sql("EXEC sp_set_session_context N'tenant', 7;").await?;
    let receive_and_handle = format!(
        "BEGIN TRANSACTION; SAVE TRANSACTION before_receive; {RECEIVE} INSERT INTO dbo.t_# VALUES (N'first');
         SAVE TRANSACTION before_handling; INSERT INTO dbo.t_# VALUES (N'second');"
    );
    session.expect(&receive_and_handle, "a message").await?;
    session.reset().await;
    session.expect("SELECT @@TRANCOUNT, CAST(SESSION_CONTEXT(N'tenant') AS int);", "1 NULL").await?;
    session.expect(ROWS, "first, second").await?;
    session.expect(&format!("ROLLBACK TRANSACTION before_handling; {ROWS}"), "first").await?;
    session.expect(&format!("ROLLBACK TRANSACTION before_receive; {ROWS}"), "").await?;
    // The message is back, and its group is locked until the commit.
    scratch.expect(RECEIVE, "").await?;
    session.run("COMMIT;").await?;
    scratch.expect_messages("qb_#", &["a message"]).await
}

/// The handlers share a transaction, so the failure of a later one rolls back across a reset.
async fn in_one_batch(scratch: &Scratch) -> Outcome {
    async fn handle(delivery: Delivery, (insert, errors): (String, mpsc::Sender<Error>)) -> HandlerResult {
        let text = delivery.message().body.to_text()?;
        let inserted = delivery.execute(insert, &[text.as_str().into()]).await;
        if let Some(error) = inserted.as_ref().err().and_then(HandlerError::client_error) {
            let _ = errors.try_send(error.clone());
        }
        inserted?;

        match (text.as_str(), delivery.attempt()) {
            ("message 3", 1) => Err(HandlerError::retry_after(Duration::ZERO, "it fails on purpose")),
            _ => Ok(()),
        }
    }
    let insert = scratch.statement(
        "IF SESSION_CONTEXT(N'tenant') IS NULL INSERT INTO dbo.t_# VALUES (@P1); EXEC sp_set_session_context N'tenant', 7;",
    );
    let texts = ["message 1", "message 2", "message 3", "message 4"];
    scratch.enqueue(&texts).await?;

    // The journal has no errors of a handler's SQL, so the handler passes them on.
    let (errors, mut first_error) = mpsc::channel(1);
    let all_rows = texts.join(", ");
    let stored = async {
        tokio::select! {
            stored = scratch.wait_for(ROWS, &all_rows) => stored,
            Some(error) = first_error.recv() => Err(Problem::from(error).with_sql(&insert)),
        }
    };

    let handler = with_state((insert.clone(), errors), handle);
    let worker = scratch.broker.worker(scratch.name("qb_#"), handler).max_messages(4);
    let control = worker.handle();
    beside(worker, stored).await?;
    same("the number of the worker's failed requests", &control.stats().troubles, &0)
}
