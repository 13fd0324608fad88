//! Checks that the pump is not blocked by writers, and writes nothing to the server's error log.

use std::time::Duration;

use super::super::problem::{Outcome, Problem, same};
use super::super::pump_errors::log_search;
use super::super::scratch::Scratch;
use super::watches::Events;

const TABLE: &str = "CREATE TABLE dbo.t_# (id int NOT NULL PRIMARY KEY, n int NULL); INSERT INTO dbo.t_# VALUES (1, 0), (2, NULL);";
/// The pump stores a repeated error once, instead of logging it. The rollback keeps this one out of the report.
const STORE_ERROR_TWICE: &str = "BEGIN TRANSACTION;
    BEGIN TRY
        RAISERROR(N'an error on purpose', 16, 1);
    END TRY
    BEGIN CATCH
        EXEC ssbroker_internal.store_error N'verify';
        EXEC ssbroker_internal.store_error N'verify';
    END CATCH;
    SELECT error_code FROM ssbroker_internal.caught_errors WHERE step = N'verify';
    ROLLBACK;";
/// The pump stays for a second after its last work, and then exits.
const IDLE: Duration = Duration::from_secs(2);

/// The end of a backfill leaves a fence and a held lane in the log until the consumer has read the first row.
pub(super) async fn beside_open_writer(scratch: &Scratch) -> Outcome<String> {
    scratch.run(TABLE).await?;
    let mut events = Events::of_new_watch(scratch, "trigger --backfill").await?;
    scratch.wait_for_row("SELECT TOP (1) 1 FROM ssbroker_internal.held_lanes WITH (NOLOCK);").await?;
    let writer = scratch.session().await?;
    writer.run("BEGIN TRANSACTION; INSERT INTO dbo.t_# VALUES (3, 0);").await?;
    scratch.run("EXEC ssbroker.send N'a_#', N'b_#', @text = N'beside a writer', @key = N'one';").await?;
    same("the messages", &scratch.receive("qb_#", 1).await?, &["beside a writer"])?;
    same("the number of backfilled rows", &events.take(2).await?.len(), &2)?;
    writer.run("COMMIT;").await?;
    same("the writer's row", &events.take(1).await?[0]["after"]["id"], &3)?;
    Ok("messages and events arrive while a writer's transaction is open and a backfill waits for its consumer".to_owned())
}

pub(super) async fn writes_no_error_log(scratch: &Scratch) -> Outcome<String> {
    scratch.expect(STORE_ERROR_TWICE, "50000").await?;

    let mut session = scratch.broker.dedicated_session().await?;
    let read = log_search(&mut session, &scratch.database, ".ssbroker_internal.pump_queue").await?;

    // The error depends on the version and on the hosting provider.
    let denied = |problem: Problem| {
        let number = problem.number();
        problem.skip_on(number.as_slice(), "this login cannot read the error log")
    };
    scratch.run(&read).await.map_err(denied)?;

    scratch.run(TABLE).await?;
    Events::of_new_watch(scratch, "trigger --backfill").await?.take(2).await?;
    scratch.command("watch subscribe t_# copy --yes").await?;
    scratch.command("watch add dbo.t_# --capture tracking --as tracked --yes").await?;
    scratch.run("INSERT INTO dbo.t_# VALUES (3, NULL);").await?;
    for watch in ["t_#_copy", "tracked"] {
        Events::open(scratch, watch).await?.take(1).await?;
    }
    scratch.command("watch remove tracked --yes").await?;
    for option in ["@key = NULL", "@key = N'one'", "@after_seconds = 1"] {
        scratch
            .run(&format!("EXEC ssbroker.send N'a_#', N'b_#', @text = N'a quiet message', {option};"))
            .await?;
    }
    scratch.receive("qb_#", 3).await?;
    tokio::time::sleep(IDLE).await;
    let lines = scratch.run(&read).await?;
    if !lines.is_empty() {
        return Err(Problem::failed("no line in the error log", format!("{lines:.500}")).with_sql(&read));
    }
    Ok("sending, both kinds of watch and an idle pump write nothing to the error log".to_owned())
}
