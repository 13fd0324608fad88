//! Workers, requests, dead letters, and the guards against losing messages or the queue.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio_util::sync::CancellationToken;

use super::super::problem::{Outcome, Problem, same};
use super::super::scratch::{BEGIN_DIALOG, OPEN_ENDPOINTS, SEND_NOWHERE, Scratch, both_streams};
use super::sending::TYPE;
use crate::client::{
    Body, Broker, Delivery, Handler, HandlerError, HandlerResult, Result, StopReason, Worker, with_state,
};

/// More than the five rollbacks that disable a queue.
const ROLLBACKS: usize = 8;

/// A handler's state. The handler fails or rejects its message while `is_broken` is set.
#[derive(Clone)]
struct Job {
    insert: String,
    is_broken: Arc<AtomicBool>,
}

impl Job {
    async fn create(scratch: &Scratch) -> Outcome<Self> {
        scratch.run("CREATE TABLE dbo.t_# (text nvarchar(50) NOT NULL);").await?;
        let insert = scratch.statement("INSERT INTO dbo.t_# VALUES (@P1);");
        Ok(Self { insert, is_broken: Arc::new(AtomicBool::new(true)) })
    }

    async fn store(&self, delivery: &Delivery) -> HandlerResult {
        let text = delivery.message().body.to_text()?;
        delivery.execute(self.insert.as_str(), &[text.into()]).await.map(drop)
    }
}

/// Runs a worker on `qb_#` until `work` has finished.
pub(super) async fn beside_worker<T>(
    scratch: &Scratch,
    broker: &Broker,
    handler: impl Handler,
    work: impl Future<Output = Outcome<T>>,
) -> Outcome<T> {
    beside(broker.worker(scratch.name("qb_#"), handler), work).await
}

/// Runs a worker until `work` has finished.
pub(in crate::cli::verify) async fn beside<T>(
    worker: Worker<impl Handler>,
    work: impl Future<Output = Outcome<T>>,
) -> Outcome<T> {
    beside_task(|stop| worker.run_until(stop.cancelled_owned()), work).await
}

/// Like `beside`, for any kind of worker. `run` gets the token that stops it.
pub(super) async fn beside_task<T, F: Future<Output = Result<StopReason>>>(
    run: impl FnOnce(CancellationToken) -> F,
    work: impl Future<Output = Outcome<T>>,
) -> Outcome<T> {
    let stop = CancellationToken::new();
    let mut worker = Box::pin(run(stop.clone()));
    let outcome = tokio::select! {
        outcome = work => outcome,
        ended = &mut worker => return Err(Problem::failed("a running worker", format!("it stopped: {:?}", ended?))),
    };
    stop.cancel();
    worker.await?;
    outcome
}

pub(super) async fn worker(scratch: &Scratch) -> Outcome<String> {
    async fn fail_once(delivery: Delivery, job: Job) -> HandlerResult {
        job.store(&delivery).await?;
        match job.is_broken.swap(false, Ordering::Relaxed) {
            true => Err(std::io::Error::other("the first attempt fails on purpose").into()),
            false => Ok(()),
        }
    }
    let job = Job::create(scratch).await?;
    let sender = scratch.sender(&scratch.broker).key("one");
    for text in ["message 1", "message 2", "message 3"] {
        sender.send(TYPE, Body::utf8(text)).await?;
    }
    let stored =
        scratch.wait_for("SELECT text FROM dbo.t_# ORDER BY text;", "message 1, message 2, message 3");
    beside_worker(scratch, &scratch.broker, with_state(job, fail_once), stored).await?;
    Ok("a failed attempt is undone, and each message takes effect once".to_owned())
}

pub(super) async fn echo(delivery: Delivery) -> HandlerResult {
    delivery.reply(TYPE, delivery.message().body.clone()).await
}

pub(super) async fn jobs(scratch: &Scratch) -> Outcome<String> {
    async fn handle(delivery: Delivery, job: Job) -> HandlerResult {
        let text = delivery.message().body.to_text()?;
        if text == "waits" {
            return Err(HandlerError::retry_after(
                std::time::Duration::from_secs(3_600),
                "it waits on purpose",
            ));
        }

        job.store(&delivery).await?;
        delivery.reply(TYPE, Body::utf8(&*text)).await?;
        match (text.as_str(), delivery.attempt()) {
            ("refused", _) => Err(HandlerError::refuse("refused on purpose")),
            ("retried", 1) => {
                Err(HandlerError::retry_after(std::time::Duration::ZERO, "it fails on purpose"))
            }
            _ => delivery.end().await,
        }
    }

    let job = Job::create(scratch).await?;
    let sender = scratch.sender(&scratch.broker).key("one");
    for text in ["waits", "refused", "retried", "good"] {
        sender.send(TYPE, Body::utf8(text)).await?;
    }

    let bodies = |table: &str| {
        format!("SELECT CAST(CAST(message_body AS varchar(50)) AS nvarchar(50)) FROM {table} ORDER BY 1;")
    };
    let settled = async {
        scratch.wait_for("SELECT text FROM dbo.t_# ORDER BY text;", "good, retried").await?;
        scratch.wait_for(&bodies("ssbroker.dead_letters WHERE service_name = N'b_#'"), "refused").await?;
        scratch.wait_for(&bodies("ssbroker.work_items WHERE service_name = N'b_#'"), "waits").await?;
        scratch.wait_for(&bodies("[qa_#] WITH (NOLOCK)"), "good, retried").await
    };
    beside(scratch.broker.worker(scratch.name("qb_#"), with_state(job, handle)).jobs(4), settled).await?;

    let clean_up = "DELETE FROM ssbroker.work_items WHERE service_name = N'b_#';
        DELETE FROM ssbroker.dead_letters WHERE service_name = N'b_#';";
    scratch.run(clean_up).await?;
    Ok("jobs overtake one that waits, and their statements and replies take effect once".to_owned())
}

/// The reset of a session has to keep the transaction and its savepoints, so every message fails once after one.
pub(super) async fn clean_sessions(scratch: &Scratch) -> Outcome<String> {
    async fn handle(delivery: Delivery, job: Job) -> HandlerResult {
        let tenant = delivery.execute("SELECT 1 WHERE SESSION_CONTEXT(N'tenant') IS NOT NULL;", &[]).await?;
        let found = if tenant.first_row().is_some() { "used" } else { "clean" };
        delivery.execute(job.insert.as_str(), &[found.into()]).await?;
        delivery.execute("EXEC sp_set_session_context N'tenant', 7;", &[]).await?;
        match delivery.attempt() {
            1 => Err(HandlerError::retry_after(std::time::Duration::ZERO, "it fails on purpose")),
            _ => Ok(()),
        }
    }
    let job = Job::create(scratch).await?;
    let sender = scratch.sender(&scratch.broker).key("one");
    let worker = || scratch.broker.worker(scratch.name("qb_#"), with_state(job.clone(), handle));
    for (worker, count) in [(worker(), "3"), (worker().jobs(1), "6")] {
        for _ in 0..3 {
            sender.send(TYPE, Body::utf8("a message")).await?;
        }
        beside(worker, scratch.wait_for("SELECT COUNT(*) FROM dbo.t_#;", count)).await?;
    }
    scratch.wait_for("SELECT DISTINCT text FROM dbo.t_#;", "clean").await?;
    Ok("no handler sees the session context of an earlier one, in order and as a job".to_owned())
}

pub(super) async fn request_and_reply(scratch: &Scratch) -> Outcome<String> {
    let ask = async {
        let question = Body::utf8("a question");
        let request =
            scratch.broker.request(scratch.name("a_#"), scratch.name("b_#"), TYPE, question.clone());
        same("the reply", &request.timeout(scratch.wait_limit).await?.body, &question)?;
        scratch.wait_for(OPEN_ENDPOINTS, "0").await
    };
    beside_worker(scratch, &scratch.broker, echo, ask).await?;
    Ok("a request gets its reply, and both sides end the conversation".to_owned())
}

pub(super) async fn dead_letters(scratch: &Scratch) -> Outcome<String> {
    async fn refuse_if_broken(delivery: Delivery, job: Job) -> HandlerResult {
        match job.is_broken.load(Ordering::Relaxed) {
            true => Err(HandlerError::refuse("refused on purpose")),
            false => job.store(&delivery).await,
        }
    }
    let job = Job::create(scratch).await?;
    scratch.sender(&scratch.broker).send(TYPE, Body::utf8("a dead letter")).await?;
    let dead = "SELECT id FROM ssbroker.dead_letters WHERE service_name = N'b_#';";
    let requeue = async {
        let id = scratch.wait_for_row(dead).await?;
        job.is_broken.store(false, Ordering::Relaxed);
        scratch.command(&format!("dlq requeue {id}")).await?;
        scratch.wait_for("SELECT text FROM dbo.t_#;", "a dead letter").await?;
        scratch.wait_for(dead, "").await
    };
    beside_worker(scratch, &scratch.broker, with_state(job.clone(), refuse_if_broken), requeue).await?;

    let add = "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
            conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason, message_body)
        VALUES (SYSUTCDATETIME(), N'[dbo].[qb_#]', N'b_#', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 0, N'refused', N'',
            CAST('sent again' AS varbinary(max)));";
    scratch.run(add).await?;
    scratch.command(&format!("dlq requeue {} --from a_#", scratch.run(dead).await?)).await?;
    scratch.expect_messages("qb_#", &["sent again"]).await?;
    Ok("a refused message becomes a dead letter, and is handled after `dlq requeue`".to_owned())
}

pub(super) async fn end_guard(scratch: &Scratch) -> Outcome<String> {
    scratch.run(&format!("{BEGIN_DIALOG} SEND ON CONVERSATION @h (0x01);")).await?;
    scratch.run(SEND_NOWHERE).await?;
    let unread = "SELECT conversation_handle FROM [qb_#] WITH (NOLOCK) WHERE status = 1;";
    let pending = "SELECT conversation_handle FROM sys.transmission_queue WITH (NOLOCK)
        WHERE to_service_name = N'nowhere_#' AND message_type_name = N'DEFAULT';";
    for (messages, options) in [(unread, ""), (pending, " --error 1 --text stop")] {
        let handle = scratch.wait_for_row(messages).await?;
        let output = scratch.try_command(&format!("end {handle}{options}")).await?;
        let said = both_streams(&output);
        scratch.expect(messages, &handle).await?;
        if !said.contains("was not ended") {
            return Err(Problem::failed("`ssbroker end` says that it would delete a message", said));
        }
    }
    Ok("a conversation with an unread or a pending message is not ended".to_owned())
}

pub(super) async fn savepoints(scratch: &Scratch) -> Outcome<String> {
    scratch.sender(&scratch.broker).send(TYPE, Body::utf8("a stubborn message")).await?;
    let mut receiver = scratch.broker.receive(scratch.name("qb_#")).open().await?;
    for round in 0..ROLLBACKS {
        let missing =
            || Problem::timed_out("the message again", format!("no message after {round} rollbacks"));
        receiver.next_within(scratch.wait_limit).await?.ok_or_else(missing)?.give_back().await?;
    }
    receiver.close().await;
    same("the messages", &scratch.receive("qb_#", 1).await?, &["a stubborn message"])?;
    scratch.expect("SELECT is_receive_enabled FROM sys.service_queues WHERE name = N'qb_#';", "1").await?;
    Ok(format!("{ROLLBACKS} rollbacks to a savepoint leave the queue enabled"))
}
