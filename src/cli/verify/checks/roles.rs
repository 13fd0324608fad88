//! Each role can do its job and nothing more. The members are users without a login, so that the server gets none.

use super::super::connection::Connection;
use super::super::problem::{Outcome, Problem, same};
use super::super::scratch::Scratch;

const ESCALATIONS: &str = include_str!("escalations.sql");
/// The permission-denied errors. Any other error would mean that the statement itself is wrong.
const DENIALS: [u32; 11] = [229, 230, 262, 1088, 2104, 3701, 8197, 15151, 15517, 33504, 50000];

/// Creates the user `u_#` in a role, and a watch on `dbo.t_#`. Returns a session of that user.
async fn member(scratch: &Scratch, role: &str, grants: &str) -> Outcome<Connection> {
    scratch.run("CREATE TABLE dbo.t_# (id int NOT NULL PRIMARY KEY);").await?;
    scratch.command("watch add dbo.t_# --capture trigger --yes").await?;
    scratch
        .run(&format!("CREATE USER [u_#] WITHOUT LOGIN; ALTER ROLE [{role}] ADD MEMBER [u_#]; {grants}"))
        .await?;
    let session = scratch.session().await?;
    session.run("EXECUTE AS USER = N'u_#';").await?;
    Ok(session)
}

/// Fails unless these statements, and all that would gain privileges, are denied.
async fn deny(scratch: &Scratch, session: &Connection, statements: &[&str]) -> Outcome {
    let escalations = ESCALATIONS.lines().filter(|line| !line.starts_with("--"));
    for sql in statements.iter().copied().chain(escalations).map(|sql| sql.replace("Salaries", "t_#")) {
        match session.run(&sql).await {
            Err(problem) if problem.number().is_some_and(|number| DENIALS.contains(&number)) => {}
            Err(problem) => return Err(problem),
            Ok(_) => return Err(Problem::failed("a denial", "it was allowed").with_sql(&session.name(&sql))),
        }
    }
    scratch.command("watch remove t_# --yes").await.map(drop)
}

pub(super) async fn sender(scratch: &Scratch) -> Outcome<String> {
    let grants = "ALTER AUTHORIZATION ON SERVICE::[a_#] TO [u_#]; GRANT RECEIVE ON [qa_#] TO [u_#];
        GRANT REFERENCES ON CONTRACT::[DEFAULT] TO [u_#]; GRANT SEND ON SERVICE::[b_#] TO [u_#];";
    let session = member(scratch, "ssbroker_sender", grants).await?;
    for key in ["NULL", "N'one'"] {
        session
            .run(&format!("EXEC ssbroker.send N'a_#', N'b_#', @text = N'from a sender', @key = {key};"))
            .await?;
    }
    same("the messages", &scratch.receive("qb_#", 2).await?, &["from a sender"; 2])?;
    sees_pending_message(scratch, &session).await?;

    let forbidden = [
        "EXEC ssbroker.send N'b_#', N'b_#';",
        "EXEC ssbroker.send N'a_#', N'//ssbroker/watch/t_#';",
        "SELECT * FROM ssbroker.dead_letters;",
    ];
    deny(scratch, &session, &forbidden).await?;
    Ok("a sender sends from its own service only".to_owned())
}

/// The shortcut for ending dialogs must not overlook a message that waits in the transmission queue.
async fn sees_pending_message(scratch: &Scratch, member: &Connection) -> Outcome {
    let handle = scratch
        .run(
            "DECLARE @h uniqueidentifier;
             BEGIN DIALOG @h FROM SERVICE [b_#] TO SERVICE N'nowhere_#' WITH ENCRYPTION = OFF;
             SEND ON CONVERSATION @h; SELECT CAST(@h AS nvarchar(36));",
        )
        .await?;
    for checks_stored in [0, 1] {
        let call = format!(
            "DECLARE @pending bigint; EXEC ssbroker.any_pending {checks_stored}, @pending OUTPUT;
             SELECT IIF(@pending = 0, N'nothing is pending', N'count each dialog');"
        );
        member.expect(&call, "count each dialog").await?;
    }
    scratch
        .run(&format!("DECLARE @h uniqueidentifier = '{handle}'; END CONVERSATION @h WITH CLEANUP;"))
        .await
        .map(drop)
}

/// The statement that adds a dead letter of a queue.
fn dead_letter(queue: &str) -> String {
    format!(
        "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
             conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason)
         VALUES (SYSUTCDATETIME(), N'[dbo].[{queue}]', N'b_#', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1, N'attempts', N'');"
    )
}

pub(super) async fn consumer(scratch: &Scratch) -> Outcome<String> {
    let session = member(scratch, "ssbroker_consumer", "GRANT RECEIVE ON [qb_#] TO [u_#];").await?;
    scratch
        .run(&format!("EXEC ssbroker.send N'a_#', N'b_#', @text = N'mine'; {}", dead_letter("qa_#")))
        .await?;
    session.wait_for("RECEIVE CAST(message_body AS nvarchar(max)) FROM [qb_#];", "mine").await?;
    session.run(&dead_letter("qb_#")).await?;
    session.expect("SELECT queue_name FROM ssbroker.dead_letters;", &scratch.name("[dbo].[qb_#]")).await?;

    // Without a row, the procedure runs all its statements. The checks of jobs call it with one.
    let without_lease = "DECLARE @lease uniqueidentifier = NEWID();
        BEGIN TRY EXEC ssbroker.finish_job 0, @lease, 1; END TRY
        BEGIN CATCH IF ERROR_NUMBER() <> 50901 THROW; SELECT ERROR_MESSAGE(); END CATCH;";
    session.expect(without_lease, "The lease is lost.").await?;

    deny(scratch, &session, &[&dead_letter("qa_#"), "EXEC ssbroker.send N'b_#', N'a_#';"]).await?;
    Ok("a consumer reads its own queue, and sees and writes only the dead letters of that queue".to_owned())
}

pub(super) async fn monitor(scratch: &Scratch) -> Outcome<String> {
    let session = member(scratch, "ssbroker_monitor", "").await?;
    let states = session.run("EXEC ssbroker.pump_state; EXEC ssbroker.watch_states;").await?;
    same(
        "whether the monitor sees the watch",
        &states.contains(&scratch.name("t_# dbo t_# trigger")),
        &true,
    )?;

    scratch.run(&dead_letter("qb_#")).await?;
    let counts = session.run("EXEC ssbroker_internal.dead_letter_state;").await?;
    same(
        "whether the monitor counts the dead letter",
        &counts.contains(&scratch.name("[dbo].[qb_#] 1 ")),
        &true,
    )?;

    deny(scratch, &session, &["SELECT * FROM ssbroker.dead_letters;", "EXEC ssbroker.send N'a_#', N'b_#';"])
        .await?;
    Ok("a monitor sees the state of watches and the counts of dead letters, and no message".to_owned())
}
