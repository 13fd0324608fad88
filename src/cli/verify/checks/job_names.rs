//! One name stands for a job queue in the library, the procedures and the commands.

use super::super::problem::Outcome;
use super::super::scratch::Scratch;
use super::receiving::{beside, echo};
use super::sending::TYPE;
use crate::client::Body;

const JOBS: [&str; 6] = ["library", "short name", "full name", "reminder", "command", "scheduled"];

pub(super) async fn work_everywhere(scratch: &Scratch) -> Outcome<String> {
    let mail = scratch.broker.job_queue(&scratch.name("mail#"));
    mail.create().await?;
    mail.sender().send(TYPE, Body::utf8("library")).await?;
    procedures(scratch).await?;
    scratch.command("jobs add mail# command").await?;
    scratch.command("schedule add soon_# --queue mail# scheduled --delay 1s").await?;
    pause_and_resume(scratch).await?;

    beside(mail.worker(echo), scratch.expect_in_any_order("mail#_replies", &JOBS)).await?;
    Ok("jobs arrive by the name of their queue, and a misspelt name is an error".to_owned())
}

async fn procedures(scratch: &Scratch) -> Outcome {
    const SEND: &str = "EXEC ssbroker.send @queue = N'mail#', @text = N'short name';
        EXEC ssbroker.send @queue = N'dbo.mail#_queue', @text = N'full name';
        EXEC ssbroker.schedule @queue = N'mail#', @name = N'kept', @text = N'reminder', @after_seconds = 1;
        EXEC ssbroker.schedule @queue = N'mail#', @name = N'cancelled', @text = N'never', @after_seconds = 3600;";
    const CANCEL: &str = "DECLARE @found bit;
        EXEC ssbroker.unschedule @queue = N'mail#', @name = N'cancelled', @found = @found OUTPUT; SELECT @found;";
    const MISSPELT: &str = "BEGIN TRY EXEC ssbroker.send @queue = N'mial#', @text = N'never'; END TRY
        BEGIN CATCH SELECT ERROR_NUMBER(); END CATCH;";

    scratch.run(SEND).await?;
    scratch.expect(CANCEL, "1").await?;
    scratch.expect(MISSPELT, "50000").await
}

async fn pause_and_resume(scratch: &Scratch) -> Outcome {
    const PAUSED: &str = "SELECT COUNT(*) FROM ssbroker.job_counts WHERE queue = N'[dbo].[mail#_queue]' AND paused_seconds IS NOT NULL;";

    scratch.run("EXEC ssbroker.set_jobs @queue = N'mail#', @paused = 1;").await?;
    scratch.expect(PAUSED, "1").await?;
    scratch.command("jobs resume mail#").await?;
    scratch.expect(PAUSED, "0").await
}
