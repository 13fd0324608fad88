//! Time zones, languages, and errors of the server as a whole.

use super::super::problem::{Outcome, Problem};
use super::super::scratch::{BEGIN_DIALOG, SEND_NOWHERE, Scratch};
use super::deliver;

const STATUS: &str = "SELECT transmission_status FROM sys.transmission_queue
    WHERE to_service_name = N'nowhere_#' AND LEN(transmission_status) > 0;";

/// Whether a recent time in a column is in UTC or in the server's zone.
async fn zone_of(scratch: &Scratch, column: &str, source: &str) -> Outcome<String> {
    let is_utc = |time: &str| format!("ABS(DATEDIFF(minute, {time}, GETUTCDATE())) < 10");
    let zone =
        format!("SELECT TOP (1) CASE WHEN {} THEN N'UTC' ELSE N'local' END FROM {source};", is_utc(column));
    let answer = scratch.wait_for_row(&zone).await?;
    if !scratch.run(&format!("SELECT 1 WHERE {};", is_utc("GETDATE()"))).await?.is_empty() {
        return Err(Problem::Skipped("the server's own time zone is UTC".to_owned()));
    }
    Ok(answer)
}

pub(super) async fn enqueue_time(scratch: &Scratch) -> Outcome<String> {
    deliver(scratch).await?;
    zone_of(scratch, "message_enqueue_time", "[qb_#]").await
}

pub(super) async fn activated_time(scratch: &Scratch) -> Outcome<String> {
    scratch.run("CREATE PROCEDURE [p_#] AS RETURN;").await?;
    let activation = "STATUS = ON, PROCEDURE_NAME = [p_#], MAX_QUEUE_READERS = 1, EXECUTE AS OWNER";
    scratch.run(&format!("ALTER QUEUE [qb_#] WITH ACTIVATION ({activation});")).await?;
    deliver(scratch).await?;
    let monitor = "sys.dm_broker_queue_monitors
        WHERE database_id = DB_ID() AND queue_id = OBJECT_ID(N'[qb_#]') AND state = N'NOTIFIED'";
    zone_of(scratch, "last_activated_time", monitor).await
}

/// This matters for a login whose default language is not English.
pub(super) async fn english_status(scratch: &Scratch) -> Outcome<String> {
    scratch.run(SEND_NOWHERE).await?;
    let status = scratch.wait_for_row(&format!("SET LANGUAGE us_english; {STATUS}")).await?;
    Ok(status.split(' ').take(4).collect::<Vec<_>>().join(" "))
}

/// `doctor` assumes that the text follows the language of the session that reads it.
pub(super) async fn german_status(scratch: &Scratch) -> Outcome<String> {
    scratch.run(SEND_NOWHERE).await?;
    let english = scratch.wait_for_row(&format!("SET LANGUAGE us_english; {STATUS}")).await?;
    let german = scratch.run(&format!("SET LANGUAGE Deutsch; {STATUS}")).await?;
    Ok(if german == english { "the same as in English" } else { "translated" }.to_owned())
}

/// The client assumes that an error which ends the session can follow a durable commit. Nothing makes Azure raise 40197
/// at that moment, so this raises another error of its class. The server writes that error to its log.
pub(super) async fn commit_before_a_fatal_error(scratch: &Scratch) -> Outcome<String> {
    let sql = format!(
        "{BEGIN_DIALOG} BEGIN TRANSACTION; SEND ON CONVERSATION @h (0x01); COMMIT;
         RAISERROR (N'ssbroker verify raises this error on purpose. Nothing is wrong.', 20, 1) WITH LOG;"
    );
    let error = scratch.session().await?.attempt(&sql).await?;
    let receive = "WAITFOR (RECEIVE message_body FROM [qb_#]), TIMEOUT 10000;";
    Ok(format!("{error}; received: {}", u8::from(!scratch.run(receive).await?.is_empty())))
}

/// Below class 20 a TRY block catches them, and the client discards the connection by itself.
pub(super) async fn classes_of_reconfiguration(scratch: &Scratch) -> Outcome<String> {
    scratch
        .attempt(
            "SELECT CAST(severity AS int) FROM sys.messages
             WHERE message_id IN (40020, 40143, 40166, 40197, 40540) AND language_id = 1033 ORDER BY message_id;",
        )
        .await
}

/// The client assumes that both fail with 3906, as on a readable secondary.
pub(super) async fn read_only_database(scratch: &Scratch) -> Outcome<String> {
    let handle = scratch.run(&format!("{BEGIN_DIALOG} SELECT @h;")).await?;
    scratch.run("ALTER DATABASE CURRENT SET READ_ONLY WITH ROLLBACK IMMEDIATE;").await?;
    let send = format!("DECLARE @h uniqueidentifier = '{handle}'; SEND ON CONVERSATION @h (0x01);");
    let mut answers = Vec::new();
    for statement in [send.as_str(), "RECEIVE TOP (0) service_name FROM [qb_#];"] {
        // The client discards a connection after error 3906.
        answers.push(scratch.session().await?.attempt(&format!("{statement} SELECT N'no error';")).await?);
    }
    Ok(answers.join(", "))
}

/// `ssbroker.watch_states` reads the option `nested triggers` in this way.
pub(super) async fn configurations_seen_by_module(scratch: &Scratch) -> Outcome<String> {
    scratch.run("CREATE USER [u_#] WITHOUT LOGIN; ALTER ROLE db_owner ADD MEMBER [u_#];").await?;
    scratch
        .run(
            "CREATE PROCEDURE dbo.p_# WITH EXECUTE AS 'u_#' AS
             SELECT CASE COUNT(*) WHEN 0 THEN N'hidden' ELSE N'visible' END FROM sys.configurations WHERE name = N'nested triggers';",
        )
        .await?;
    scratch.attempt("EXEC dbo.p_#;").await
}
