//! The receiver's batches, scheduled retries, endings, the long worker, and changes between ordered messages and jobs.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use super::super::problem::{Outcome, same};
use super::super::scratch::{BEGIN_DIALOG, Scratch, next_batch};
use super::receiving::{beside, beside_task, beside_worker, echo};
use super::sending::TYPE;
use crate::client::{
    Backoff, Body, Delivery, DeliveryRef, Ending, ErrorKind, Handler, HandlerError, HandlerResult,
    LongHandler, Message, PoisonAction, PoisonPolicy, RetrySchedule, WorkItem, with_state,
};

const SHORT_DELAY: Duration = Duration::from_millis(20);
/// The text of the message on which a handler fails.
pub(super) const FAILS: &str = "it fails";

fn failure() -> HandlerError {
    std::io::Error::other("it fails on purpose").into()
}

/// Replies with the body of each message. The first attempts of [`FAILS`] fail after that.
pub(super) fn echo_after_failures(failures: u32) -> impl Handler {
    async fn handle(delivery: Delivery, left: Arc<AtomicU32>) -> HandlerResult {
        let text = delivery.message().body.to_text()?;
        echo(delivery).await?;
        if text == FAILS && left.load(Ordering::Relaxed) > 0 {
            left.fetch_sub(1, Ordering::Relaxed);
            return Err(failure());
        }
        Ok(())
    }
    with_state(Arc::new(AtomicU32::new(failures)), handle)
}

fn texts_of(messages: &[Message]) -> Outcome<Vec<String>> {
    messages.iter().map(|message| Ok(message.body.to_text()?)).collect()
}

pub(super) async fn receiver(scratch: &Scratch) -> Outcome<String> {
    scratch.enqueue(&["opening", "first", "second", "third", "a message that is too long"]).await?;
    let receive = || scratch.broker.receive(scratch.name("qb_#"));

    let mut receiver = receive().max_messages(1).open().await?;
    next_batch(scratch, &mut receiver).await?.execute_and_commit("SELECT @P1 AS one", &[1.into()]).await?;
    let mut batch = next_batch(scratch, &mut receiver).await?;
    same("the messages that came with the commit", &texts_of(batch.messages())?, &["first"])?;
    same("the further messages", &texts_of(&batch.receive_more().await?)?, &["second"])?;
    let conversation = batch.messages()[0].conversation;
    same(
        "the attempt to end the conversation",
        &batch.end_if_finished(conversation).await?,
        &Ending::Unread,
    )?;
    batch.commit().await?;
    receiver.close().await;

    let mut receiver = receive().max_body(10).open().await?;
    let batch = next_batch(scratch, &mut receiver).await?;
    same("the messages within the limit", &texts_of(batch.messages())?, &["third"])?;
    batch.commit().await?;
    let error = receiver.next_within(scratch.wait_limit).await.err().map(|error| error.kind());
    same("the error of a long message", &error, &Some(ErrorKind::BodyTooLarge))?;
    receiver.close().await;
    scratch.expect_messages("qb_#", &["a message that is too long"]).await?;
    Ok("a batch takes further messages, and leaves one that is too long in the queue".to_owned())
}

/// The failure is in the middle of a batch, whose later messages have been counted in advance.
pub(super) async fn retries(scratch: &Scratch) -> Outcome<String> {
    let texts = ["first", FAILS, "third", "fourth"];
    scratch.enqueue(&texts).await?;
    let schedule = RetrySchedule::new(Backoff::new(SHORT_DELAY, SHORT_DELAY), 5);
    let policy = PoisonPolicy::new(1, PoisonAction::Park).with_ledger().with_retries(schedule);
    let worker = scratch.broker.worker(scratch.name("qb_#"), echo_after_failures(2));
    beside(worker.poison(policy).max_messages(4), scratch.expect_in_any_order("qa_#", &texts)).await?;
    scratch.expect("SELECT COUNT(*) FROM ssbroker.retries WHERE service_name = N'b_#';", "0").await?;
    Ok("a message succeeds at its second scheduled retry, and each message gets one reply".to_owned())
}

pub(super) async fn endings(scratch: &Scratch) -> Outcome<String> {
    async fn handle(delivery: Delivery) -> HandlerResult {
        match delivery.message().body.to_text()?.as_str() {
            "end it" => delivery.end().await,
            "reject it" => delivery.end_with_error(7, "rejected on purpose").await,
            _ => echo(delivery).await,
        }
    }

    for (text, then) in [
        ("end it", ""),
        ("end it", ""),
        ("end it", ""),
        ("reject it", ""),
        ("too late", "END CONVERSATION @h;"),
    ] {
        scratch.run(&format!("{BEGIN_DIALOG} SEND ON CONVERSATION @h (N'{text}'); {then}")).await?;
    }
    scratch.wait_for("SELECT COUNT(*) FROM [qb_#] WITH (NOLOCK);", "6").await?;

    let ended = async {
        let states = "SELECT CAST(state AS nvarchar(2)) FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE far_service = N'b_#' AND state NOT IN ('CD', 'DO') ORDER BY state;";
        scratch.wait_for(states, "DI, DI, DI, ER").await?;
        let unsent = "SELECT CAST(message_body AS nvarchar(50)) FROM ssbroker.unsent WHERE from_service_name = N'b_#';";
        scratch.wait_for(unsent, "too late").await
    };
    beside(scratch.broker.worker(scratch.name("qb_#"), handle).max_messages(10), ended).await?;
    Ok("a handler ends conversations, and its reply to a peer that has ended is kept".to_owned())
}

struct SlowEcho;

impl LongHandler for SlowEcho {
    type Output = String;

    async fn work(&self, item: &WorkItem) -> HandlerResult<String> {
        match (item.message().body.to_text()?.as_str(), item.attempt()) {
            (FAILS, 1) => Err(failure()),
            (text, attempt) => Ok(format!("{text}, attempt {attempt}")),
        }
    }

    async fn complete(&self, text: String, delivery: &mut DeliveryRef<'_>) -> HandlerResult {
        Ok(delivery.reply(&TYPE.parse()?, Body::utf8(text)).await?)
    }
}

pub(super) async fn long_worker(scratch: &Scratch) -> Outcome<String> {
    scratch.enqueue(&[FAILS, "it follows"]).await?;
    let policy = PoisonPolicy::default().with_retry_delay(SHORT_DELAY);
    let worker = scratch.broker.long_worker(scratch.name("qb_#"), SlowEcho).tasks(2).poison(policy);
    let replies = scratch.expect_messages("qa_#", &["it fails, attempt 2", "it follows, attempt 1"]);
    beside_task(|stop| worker.run(stop.cancelled_owned()), replies).await?;
    scratch.expect("SELECT COUNT(*) FROM ssbroker.work_items WHERE service_name = N'b_#';", "0").await?;
    Ok("a long worker repeats a failed item, and keeps the order of its conversation".to_owned())
}

/// A handler that asks for the next attempt in an hour.
async fn defer(_: Delivery) -> HandlerResult {
    Err(HandlerError::retry_after(Duration::from_secs(3_600), "deferred on purpose"))
}

/// Turns the `count` messages of `qb_#` into jobs that wait for an hour.
pub(super) async fn defer_as_jobs(scratch: &Scratch, count: usize) -> Outcome {
    let waiting = "SELECT COUNT(*) FROM ssbroker.work_items WITH (NOLOCK) WHERE service_name = N'b_#' AND last_reason IS NOT NULL;";
    let worker = scratch.broker.worker(scratch.name("qb_#"), defer).jobs(4);
    beside(worker, scratch.wait_for(waiting, &count.to_string())).await
}

/// Turns the `count` messages of `qb_#` into retries that wait for an hour.
pub(super) async fn defer_as_retries(scratch: &Scratch, count: usize) -> Outcome {
    let waiting = "SELECT COUNT(*) FROM ssbroker.retries WITH (NOLOCK) WHERE service_name = N'b_#';";
    let policy = PoisonPolicy::default().with_retries(RetrySchedule::default());
    let worker = scratch.broker.worker(scratch.name("qb_#"), defer).poison(policy);
    beside(worker, scratch.wait_for(waiting, &count.to_string())).await
}

pub(super) async fn switching(scratch: &Scratch) -> Outcome<String> {
    let make_due = |table| {
        format!("UPDATE ssbroker.{table} SET due = DATEADD(hour, -2, due) WHERE service_name = N'b_#';")
    };
    scratch.enqueue(&[FAILS]).await?;
    defer_as_jobs(scratch, 1).await?;
    scratch.run(&make_due("work_items")).await?;
    beside_worker(
        scratch,
        &scratch.broker,
        echo_after_failures(1),
        scratch.expect_messages("qa_#", &[FAILS]),
    )
    .await?;

    scratch.enqueue(&["a retry"]).await?;
    defer_as_retries(scratch, 1).await?;
    scratch.run(&make_due("retries")).await?;
    let worker = scratch.broker.worker(scratch.name("qb_#"), echo).jobs(1);
    beside(worker, scratch.expect_messages("qa_#", &["a retry"])).await?;
    Ok("an ordered worker finishes a job that was left, and a worker of jobs finishes a retry".to_owned())
}
