//! Questions about event notifications, SEND errors and metadata visibility.

use super::super::checks::activator::NOTIFICATION;
use super::super::checks::validation::{INVALID, MALFORMED, SCHEMA, VALID};
use super::super::problem::Outcome;
use super::super::scratch::{BEGIN_DIALOG, SEND_NOWHERE, Scratch};
use super::{deliver, ended_dialog};

pub(super) async fn notification_dialog(scratch: &Scratch) -> Outcome<String> {
    scratch.run(NOTIFICATION).await?;
    deliver(scratch).await?;
    let event = scratch.wait_for_row("RECEIVE TOP (1) conversation_handle FROM [qe_#];").await?;
    let dialog =
        "SELECT MAX(CAST(is_system AS int)), MAX(CAST(state AS nvarchar(2))) FROM sys.conversation_endpoints
        WHERE is_initiator = 1 AND far_service = N'e_#';";
    let before = scratch.attempt(dialog).await?;
    scratch.run(&format!("DECLARE @h uniqueidentifier = '{event}'; END CONVERSATION @h;")).await?;
    let after = scratch.attempt(dialog).await?;
    let left = scratch.attempt("SELECT COUNT(*) FROM sys.event_notifications WHERE name = N'n_#';").await?;
    Ok(format!("is_system and state: {before}; ended by its target: {after}; notifications left: {left}"))
}

/// The user has what `init` grants to the activator of a worker, which includes no ALTER on the queue.
pub(super) async fn notifications_seen(scratch: &Scratch) -> Outcome<String> {
    scratch.run(NOTIFICATION).await?;
    scratch
        .run(
            "CREATE USER [u_#] WITHOUT LOGIN; GRANT RECEIVE ON [qe_#] TO [u_#];
             GRANT RECEIVE, SELECT ON [qb_#] TO [u_#]; GRANT VIEW DEFINITION, VIEW DATABASE STATE TO [u_#];",
        )
        .await?;
    scratch
        .attempt(
            "EXECUTE AS USER = N'u_#'; SELECT COUNT(*) FROM sys.event_notifications WHERE name = N'n_#';",
        )
        .await
}

/// 8429, 8431 and 8433: the peer has ended, the type is not in the contract, the body is NULL.
pub(super) async fn state_after_errors(scratch: &Scratch) -> Outcome<String> {
    scratch.run("CREATE MESSAGE TYPE [s_#];").await?;
    let (ended, open) =
        (ended_dialog(scratch).await?, scratch.run(&format!("{BEGIN_DIALOG} SELECT @h;")).await?);
    let mut states = Vec::new();
    for (handle, message) in
        [(&ended, "[DEFAULT] (0x01)"), (&open, "[s_#] (0x01)"), (&open, "[DEFAULT] (@null)")]
    {
        let sql = format!(
            "DECLARE @h uniqueidentifier = '{handle}', @null varbinary(max); BEGIN TRANSACTION;
             BEGIN TRY SEND ON CONVERSATION @h MESSAGE TYPE {message}; SELECT N'no error'; END TRY
             BEGIN CATCH SELECT CONCAT(ERROR_NUMBER(), N': ', XACT_STATE()); END CATCH;
             IF @@TRANCOUNT > 0 ROLLBACK;"
        );
        states.push(scratch.session().await?.attempt(&sql).await?);
    }
    Ok(states.join(", "))
}

pub(super) async fn body_as_xml(scratch: &Scratch) -> Outcome<String> {
    deliver(scratch).await?;
    scratch.attempt("SELECT CAST(CAST(message_body AS xml) AS nvarchar(max)) FROM [qb_#];").await
}

/// `ssbroker.send` checks a body against its schema in this way, in the caller's transaction.
pub(super) async fn cast_to_schema(scratch: &Scratch) -> Outcome<String> {
    scratch.run(SCHEMA).await?;

    let mut answers = Vec::new();
    for (kind, text) in [("valid", VALID), ("invalid", INVALID), ("malformed", MALFORMED)] {
        let sql = format!(
            "DECLARE @body varbinary(max) = CAST(N'{text}' AS varbinary(max)), @result nvarchar(20) = N'a value';
            BEGIN TRANSACTION;
            BEGIN TRY
                IF TRY_CAST(@body AS xml(dbo.x_#)) IS NULL SET @result = N'NULL';
            END TRY
            BEGIN CATCH
                SET @result = CONCAT(N'error ', ERROR_NUMBER());
            END CATCH;
            DECLARE @state int = XACT_STATE();
            IF @@TRANCOUNT > 0 ROLLBACK;
            SELECT CONCAT(@result, N' and ', @state);"
        );
        answers.push(format!("{kind}: {}", scratch.session().await?.attempt(&sql).await?));
    }
    Ok(answers.join(", "))
}

/// Counts pending messages as `dbo` and as a schema's owner. The procedures of `sql/07-sending.sql` rely on the first
/// case, and fail in the second.
pub(super) async fn pending_seen_by_modules(scratch: &Scratch) -> Outcome<String> {
    scratch.run(SEND_NOWHERE).await?;
    scratch
        .run("CREATE USER [u_#] WITHOUT LOGIN; EXEC (N'CREATE SCHEMA [s_#] AUTHORIZATION [u_#]');")
        .await?;
    let mut seen = Vec::new();
    for user in ["'dbo'", "OWNER"] {
        scratch
            .run(&format!(
                "CREATE OR ALTER PROCEDURE [s_#].pending WITH EXECUTE AS {user} AS
                 SELECT CONCAT(COUNT(*), N' with IS_MEMBER ', IS_MEMBER(N'db_owner')) FROM sys.transmission_queue
                 WHERE to_service_name = N'nowhere_#';"
            ))
            .await?;
        seen.push(scratch.attempt("EXEC [s_#].pending;").await?);
    }
    Ok(seen.join(", "))
}

/// The library and `ssbroker.send` assume that the target accepts both.
pub(super) async fn xml_fragments(scratch: &Scratch) -> Outcome<String> {
    scratch
        .run(
            "CREATE MESSAGE TYPE [x_#] VALIDATION = WELL_FORMED_XML; CREATE CONTRACT [c_#] ([x_#] SENT BY ANY);
             ALTER SERVICE [b_#] (ADD CONTRACT [c_#]);",
        )
        .await?;
    let mut answers = Vec::new();
    for body in ["<a/><b/>", "text"] {
        scratch
            .run(&format!(
                "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [a_#] TO SERVICE N'b_#' ON CONTRACT [c_#]
                 WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h MESSAGE TYPE [x_#] ('{body}');"
            ))
            .await?;
        let outcome = "SELECT N'accepted' FROM [qb_#] WITH (NOLOCK) UNION SELECT N'rejected' FROM [qa_#] WITH (NOLOCK);";
        answers.push(scratch.wait_for_row(outcome).await?);
        scratch.run("RECEIVE status FROM [qa_#]; RECEIVE status FROM [qb_#];").await?;
    }
    Ok(answers.join(", "))
}

/// The library states the setting when it enables a queue. The fixes that `doctor` suggests do not.
pub(super) async fn poison_handling_after_enabling(scratch: &Scratch) -> Outcome<String> {
    scratch.run("ALTER QUEUE [qb_#] WITH STATUS = OFF, POISON_MESSAGE_HANDLING (STATUS = OFF);").await?;
    scratch.run("ALTER QUEUE [qb_#] WITH STATUS = ON;").await?;
    scratch
        .attempt(
            "SELECT CASE is_poison_message_handling_enabled WHEN 1 THEN N'on again' ELSE N'still off' END
             FROM sys.service_queues WHERE name = N'qb_#';",
        )
        .await
}

/// A sender locks the group of a dialog by setting its timer. The user has what `setup print grants` gives it.
pub(super) async fn timer_of_restricted_sender(scratch: &Scratch) -> Outcome<String> {
    scratch
        .run(
            "CREATE USER [u_#] WITHOUT LOGIN; ALTER AUTHORIZATION ON SERVICE::[a_#] TO [u_#]; GRANT RECEIVE ON [qa_#] TO [u_#];
             GRANT REFERENCES ON CONTRACT::[DEFAULT] TO [u_#]; GRANT SEND ON SERVICE::[b_#] TO [u_#];"
        )
        .await?;
    let handle = scratch.run(&format!("EXECUTE AS USER = N'u_#'; {BEGIN_DIALOG} SELECT @h;")).await?;
    scratch
        .attempt(&format!(
            "DECLARE @h uniqueidentifier = '{handle}'; BEGIN CONVERSATION TIMER (@h) TIMEOUT = 600; SELECT N'allowed';"
        ))
        .await
}
