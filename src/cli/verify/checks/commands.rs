//! An operator's commands find the right messages, and change no others.

use std::time::Duration;

use super::super::problem::{Outcome, Problem, same};
use super::super::scratch::{BEGIN_DIALOG, SEND_NOWHERE, Scratch, both_streams};
use super::consumers::{FAILS, defer_as_jobs, defer_as_retries, echo_after_failures};
use super::receiving::{beside, beside_worker, echo};
use super::sending::TYPE;
use crate::admin::repairs::StoredTable;
use crate::client::{Body, QueueName};

const HOUR: Duration = Duration::from_secs(3_600);
const KEEP_HISTORY: &str = "jobs set dbo.qb_# --keep 1h";

/// The bodies that a table of the library has for `qb_#`.
fn bodies(table: &str) -> String {
    format!(
        "SELECT CAST(CAST(message_body AS varchar(50)) AS nvarchar(50)) FROM ssbroker.{table} WHERE queue_name = N'[dbo].[qb_#]' ORDER BY 1;"
    )
}

/// Runs a command with `--json`, which must print this many lines. Returns them.
async fn expect_listed(scratch: &Scratch, command: &str, count: usize) -> Outcome<String> {
    let listed = scratch.command(&format!("{command} --json")).await?;
    if listed.lines().count() != count {
        let problem = Problem::failed(format!("{count} lines"), format!("{listed:?}"));
        return Err(problem.with_sql(&scratch.name(&format!("ssbroker {command} --json"))));
    }
    Ok(listed)
}

fn expect_part(output: &str, part: &str) -> Outcome {
    if output.contains(part) {
        Ok(())
    } else {
        Err(Problem::failed(format!("output with {part}"), format!("{output:.1000}")))
    }
}

pub(super) async fn jobs(scratch: &Scratch) -> Outcome<String> {
    scratch.command(KEEP_HISTORY).await?;
    scratch.enqueue(&["job-cancelled", "job-run", "job-waiting"]).await?;
    defer_as_jobs(scratch, 3).await?;
    expect_listed(scratch, "jobs list --queue dbo.qb_# --error DEFERRED", 3).await?;
    for change in ["cancel", "run"] {
        scratch.command(&format!("jobs {change} --queue dbo.qb_# --containing job-{change} --yes")).await?;
    }
    let worker = scratch.broker.worker(scratch.name("qb_#"), echo).jobs(1);
    beside(worker, scratch.wait_for(&bodies("finished_jobs"), "job-run")).await?;
    expect_listed(scratch, "jobs list --queue dbo.qb_# --state finished", 1).await?;
    expect_listed(scratch, "find job-", 4).await?;
    scratch.command("jobs purge --queue dbo.qb_# --containing job- --yes").await?;
    for (table, left) in
        [("finished_jobs", ""), ("work_items", "job-waiting"), ("dead_letters", "job-cancelled")]
    {
        scratch.expect(&bodies(table), left).await?;
    }
    // The job that is left is not due.
    scratch.command("drain --queue dbo.qb_# --wait 30s").await?;
    Ok("the selected jobs are listed, run, cancelled and purged, and their queue has drained".to_owned())
}

pub(super) async fn cancel_mailing(scratch: &Scratch) -> Outcome<String> {
    let worker = || scratch.broker.worker(scratch.name("qb_#"), echo).jobs(1);
    let seen = "SELECT COUNT(consumer_seconds) FROM ssbroker.job_counts WHERE queue = N'[dbo].[qb_#]';";
    scratch.command("jobs pause dbo.qb_#").await?;
    beside(worker(), scratch.wait_for(seen, "1")).await?;

    // The mailing has a message in the queue, and in each place for delayed messages.
    scratch.enqueue(&["sale 1", "an invoice"]).await?;
    let sender = scratch.sender(&scratch.broker);
    sender.delay(HOUR).send(TYPE, Body::utf8("sale 2")).await?;
    sender.schedule("sale").after(HOUR).save(&mut &scratch.broker, TYPE, Body::utf8("sale 3")).await?;
    scratch
        .run(
            "DECLARE @body varbinary(max) = CAST('sale 4' AS varbinary(max));
             EXEC ssbroker.send N'a_#', N'b_#', @body = @body, @after_seconds = 3600;",
        )
        .await?;
    let queue = scratch.name("[dbo].[qb_#]");
    same(
        "the number of delayed jobs",
        &scratch.broker.admin().count_incoming(&queue, Some("sale")).await?,
        &3,
    )?;
    scratch.command("jobs cancel --queue dbo.qb_# --containing sale --yes").await?;
    scratch.expect(&bodies("dead_letters"), "sale 1, sale 2, sale 3, sale 4").await?;
    same("the number of delayed jobs left", &scratch.broker.admin().count_incoming(&queue, None).await?, &0)?;
    scratch.command("jobs resume dbo.qb_#").await?;
    beside(worker(), scratch.expect_messages("qa_#", &["an invoice"])).await?;
    Ok("the queued and delayed jobs of a mailing are cancelled, and another job runs".to_owned())
}

pub(super) async fn dead_letters(scratch: &Scratch) -> Outcome<String> {
    scratch.enqueue(&["edited", "purged", "removed"]).await?;
    defer_as_retries(scratch, 3).await?;
    for id in scratch.run("SELECT id FROM ssbroker.retries WHERE service_name = N'b_#';").await?.split(", ") {
        scratch.command(&format!("jobs cancel retries-{id}")).await?;
    }
    expect_listed(scratch, "dlq list --queue dbo.qb_#", 3).await?;
    scratch.command("dlq purge --queue dbo.qb_# --containing purged --yes").await?;
    scratch.expect(&bodies("dead_letters"), "edited, removed").await?;

    let letters = scratch.broker.dead_letters();
    let queue = QueueName::in_schema("dbo", scratch.name("qb_#"))?;
    for letter in letters.list(Some(&queue), 0, 10).await? {
        // Only the letter that still has the old body is changed.
        let old = Body::utf8("edited");
        let new = Body::utf8(FAILS);
        if scratch.broker.admin().replace_stored_body(StoredTable::DeadLetters, letter.id, &old, &new).await?
        {
            expect_part(&scratch.command(&format!("dlq show {}", letter.id)).await?, FAILS)?;
            letters.hand_back(letter.id).await?;
        } else {
            letters.remove(letter.id).await?;
        }
    }
    scratch.expect(&bodies("dead_letters"), "").await?;
    beside_worker(
        scratch,
        &scratch.broker,
        echo_after_failures(1),
        scratch.expect_messages("qa_#", &[FAILS]),
    )
    .await?;
    Ok("cancelled retries become dead letters, which are listed, edited, requeued and deleted".to_owned())
}

/// In a database with a UTF-8 collation, the binary body is not a valid `varchar`.
pub(super) async fn find(scratch: &Scratch) -> Outcome<String> {
    scratch.enqueue(&["im Frühling", "im Fruhling"]).await?;
    scratch
        .run(&format!(
            "{BEGIN_DIALOG} SEND ON CONVERSATION @h (0xFFC328E2); SEND ON CONVERSATION @h (N'im Frühling');"
        ))
        .await?;
    scratch.wait_for("SELECT COUNT(*) FROM [qb_#] WITH (NOLOCK);", "4").await?;
    expect_listed(scratch, "find Frühling", 2).await?;
    Ok("a text is found in UTF-8 and UTF-16, beside a binary body".to_owned())
}

pub(super) async fn schedules(scratch: &Scratch) -> Outcome<String> {
    scratch.command("schedule add monthly_# a_# b_# report --cron @monthly").await?;
    scratch.command("schedule run monthly_#").await?;
    scratch.run("EXEC ssbroker.send N'a_#', N'b_#', @text = N'delayed', @after_seconds = 3600;").await?;
    let listed = expect_listed(scratch, "schedule list --from a_#", 2).await?;
    let mut rows = listed.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let id = rows.find_map(|row| row["id"].as_str().map(str::to_owned));
    let id = id.ok_or_else(|| Problem::failed("a delayed message with an id", &listed))?;
    scratch.command(&format!("schedule run --id {id}")).await?;
    scratch.command("schedule remove monthly_#").await?;
    scratch.expect_in_any_order("qb_#", &["report", "delayed"]).await?;
    Ok("a schedule and a delayed message are listed, and sent early".to_owned())
}

pub(super) async fn doctor(scratch: &Scratch) -> Outcome<String> {
    scratch.command(KEEP_HISTORY).await?;
    scratch.enqueue(&["a stranded job"]).await?;
    defer_as_jobs(scratch, 1).await?;
    scratch.run(SEND_NOWHERE).await?;
    scratch
        .wait_for_row("SELECT 1 FROM sys.transmission_queue WHERE to_service_name = N'nowhere_#' AND LEN(transmission_status) > 0;")
        .await?;
    scratch.run("DROP SERVICE [b_#]; DROP QUEUE [qb_#];").await?;
    let output = scratch.try_command("doctor --json").await?;
    let said = both_streams(&output);
    for part in ["messages-stranded", "nowhere_#"] {
        expect_part(&said, &scratch.name(part))?;
    }
    Ok("`doctor` reports the job of a dropped queue, and a message without a target".to_owned())
}
