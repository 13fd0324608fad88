//! The activator grows from `min` to `max`. That needs a second notification while the first handler is busy.

use super::super::problem::Outcome;
use super::super::scratch::{BEGIN_DIALOG, Scratch};
use super::activator::{NOTIFICATION, beside_activator, configuration, configured};
use super::launching::write_handler;
use crate::cli::state_folder::StateFolder;

const DIALOGS: usize = 3;

/// The script that each handler runs. It keeps its message until the check releases the lock.
const HANDLER: &str = "DECLARE @h uniqueidentifier;
    BEGIN TRANSACTION;
    RECEIVE TOP (1) @h = conversation_handle FROM [qb_#];
    IF @h IS NOT NULL INSERT INTO dbo.t_# VALUES (@h);
    EXEC sp_getapplock N'handler_#', 'Shared', 'Transaction', @LockTimeout = 120000;
    COMMIT;";

pub(super) async fn starts(scratch: &Scratch) -> Outcome<String> {
    scratch.run(NOTIFICATION).await?;
    scratch.run("CREATE TABLE dbo.t_# (handle uniqueidentifier NOT NULL);").await?;

    let folder = StateFolder::create("verify")?;
    let handler = write_handler(scratch, folder.path(), HANDLER)?;
    let text = configuration(scratch, folder.path(), &["setup", "run", &handler]) + "max = 2\n";
    beside_activator(configured(scratch, folder.path(), &text)?, send_and_wait(scratch)).await?;
    Ok("a second handler starts while the first one is busy and messages wait on other dialogs".to_owned())
}

async fn send_and_wait(scratch: &Scratch) -> Outcome {
    // A failure closes this session, which also releases the handlers.
    let holder = scratch.session().await?;
    holder.run("EXEC sp_getapplock N'handler_#', 'Exclusive', 'Session';").await?;
    for _ in 0..DIALOGS {
        scratch.run(&format!("{BEGIN_DIALOG} SEND ON CONVERSATION @h (0x01);")).await?;
    }
    // Neither row is committed, so both handlers are running.
    scratch.wait_for("SELECT COUNT(*) AS busy_handlers FROM dbo.t_# WITH (NOLOCK);", "2").await?;

    scratch.wait_for_row("RECEIVE TOP (1) conversation_handle FROM [qb_#];").await?;
    holder.run("EXEC sp_releaseapplock N'handler_#', 'Session';").await?;
    scratch.wait_for("SELECT COUNT(*) FROM [qb_#];", "0").await
}
