//! Questions about row-level security, and about the owners, the visibility and the encryption of dialogs.

use super::super::checks::activator::NOTIFICATION;
use super::super::problem::Outcome;
use super::super::scratch::{BEGIN_DIALOG, Scratch};
use super::deliver;
use crate::client::quote;

/// IS_MEMBER is NULL for an unknown role. If it used the session's database, ssbroker's policies would admit every row.
pub(super) async fn predicate_from_another_database(scratch: &Scratch) -> Outcome<String> {
    for sql in [
        "CREATE ROLE [ssbroker_verify_#]; CREATE TABLE dbo.t_# (n int NOT NULL); INSERT INTO dbo.t_# VALUES (1);",
        "CREATE FUNCTION dbo.f_# (@n int) RETURNS TABLE WITH SCHEMABINDING AS
         RETURN SELECT 1 AS is_allowed WHERE IS_MEMBER(N'ssbroker_verify_#') IS NULL;",
        "CREATE SECURITY POLICY dbo.p_# ADD FILTER PREDICATE dbo.f_#(n) ON dbo.t_#;",
    ] {
        scratch.run(sql).await?;
    }
    let read = format!(
        "SELECT CASE COUNT(*) WHEN 0 THEN N'that of the table' ELSE N'that of the session' END FROM {}.dbo.t_#;",
        quote(&scratch.database)
    );
    scratch.expect(&read, "that of the table").await?;
    scratch.run("USE master;").await?;
    scratch.attempt(&read).await
}

/// `reroute` begins the replacement of a dialog as this user.
pub(super) async fn principal_of_dialog(scratch: &Scratch) -> Outcome<String> {
    scratch
        .run(
            "CREATE USER [u_#] WITHOUT LOGIN; GRANT RECEIVE ON [qa_#] TO [u_#]; GRANT REFERENCES ON CONTRACT::[DEFAULT] TO [u_#];
             CREATE USER [v_#] WITHOUT LOGIN; ALTER AUTHORIZATION ON SERVICE::[a_#] TO [v_#];",
        )
        .await?;
    scratch
        .attempt(&format!(
            "EXECUTE AS USER = N'u_#'; {BEGIN_DIALOG} REVERT;
             SELECT CASE USER_NAME(principal_id) WHEN N'u_#' THEN N'the user who began it'
                 WHEN N'v_#' THEN N'the owner of its service' ELSE N'another user' END
             FROM sys.conversation_endpoints WHERE conversation_handle = @h;"
        ))
        .await
}

/// Microsoft documents that a role can own a service, but error 15353 has been reported for it. The set-up scripts assume
/// that this error also applies to a Windows group.
pub(super) async fn role_as_owner(scratch: &Scratch) -> Outcome<String> {
    scratch.run("CREATE ROLE [r_#];").await?;
    scratch.attempt("ALTER AUTHORIZATION ON SERVICE::[a_#] TO [r_#]; SELECT N'allowed';").await
}

/// Gives one user after another a permission, and asks whether it sees a target's endpoint that belongs to `dbo`. The
/// emulator assumes that any permission on the queue or the service is enough.
pub(super) async fn revealing_permissions(scratch: &Scratch) -> Outcome<String> {
    const TARGET: &str = "is_initiator = 0 AND far_service = N'a_#'";
    const OF_EVENTS: &str = "is_initiator = 1 AND far_service = N'e_#'";
    const CASES: [(&str, &str, &str); 9] = [
        ("none", "GRANT CONNECT", TARGET),
        ("RECEIVE on the queue", "GRANT RECEIVE ON [qb_#]", TARGET),
        ("SELECT on the queue", "GRANT SELECT ON [qb_#]", TARGET),
        ("VIEW DEFINITION on the queue", "GRANT VIEW DEFINITION ON [qb_#]", TARGET),
        ("SEND on the service", "GRANT SEND ON SERVICE::[b_#]", TARGET),
        ("VIEW DEFINITION on the service", "GRANT VIEW DEFINITION ON SERVICE::[b_#]", TARGET),
        ("VIEW DEFINITION on the database", "GRANT VIEW DEFINITION", TARGET),
        ("the same, for an event notification's dialog", "GRANT VIEW DEFINITION", OF_EVENTS),
        ("owning the service", "ALTER AUTHORIZATION ON SERVICE::[b_#]", TARGET),
    ];
    scratch.run(NOTIFICATION).await?;
    deliver(scratch).await?;
    scratch.wait_for_row("SELECT TOP (1) 1 FROM [qe_#] WITH (NOLOCK);").await?;

    let mut answers = Vec::new();
    for (index, (name, grant, endpoint)) in CASES.into_iter().enumerate() {
        let user = format!("u_#_{index}");
        scratch.run(&format!("CREATE USER [{user}] WITHOUT LOGIN; {grant} TO [{user}];")).await?;
        let seen = format!(
            "EXECUTE AS USER = N'{user}';
             SELECT IIF(COUNT(*) > 0, N'yes', N'no') FROM sys.conversation_endpoints WITH (NOLOCK) WHERE {endpoint};
             REVERT;"
        );
        answers.push(format!("{name}: {}", scratch.attempt(&seen).await?));
    }
    Ok(answers.join("; "))
}

/// Pools, the pump and `reroute` resend the bodies that they read from the transmission queue.
pub(super) async fn pending_body_of_secured_dialog(scratch: &Scratch) -> Outcome<String> {
    for sql in [
        "DECLARE @sql nvarchar(200) = CONCAT(N'CREATE MASTER KEY ENCRYPTION BY PASSWORD = N''Aa-', NEWID(), N''''); EXEC (@sql);",
        "CREATE USER [u_#] WITHOUT LOGIN; CREATE CERTIFICATE [own_#] WITH SUBJECT = N'initiator', START_DATE = '20200101', EXPIRY_DATE = '20991231';",
        "CREATE CERTIFICATE [far_#] AUTHORIZATION [u_#] WITH SUBJECT = N'target', START_DATE = '20200101', EXPIRY_DATE = '20991231';",
        "CREATE REMOTE SERVICE BINDING [r_#] TO SERVICE N'nowhere_#' WITH USER = [u_#];",
        "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [a_#] TO SERVICE N'nowhere_#' WITH ENCRYPTION = ON;
         SEND ON CONVERSATION @h (0x010203);",
    ] {
        scratch.run(sql).await?;
    }
    scratch
        .wait_for_row(
            "SELECT CASE message_body WHEN 0x010203 THEN N'as sent' ELSE N'changed' END FROM sys.transmission_queue
             WHERE to_service_name = N'nowhere_#' AND LEN(transmission_status) > 0;",
        )
        .await
}
