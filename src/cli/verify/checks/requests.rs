//! Concurrent requests, and replies that arrive late or after a restart.

use std::time::Duration;

use futures_util::future::try_join_all;

use super::super::problem::{Outcome, same};
use super::super::scratch::Scratch;
use super::receiving::{beside, beside_worker, echo};
use super::sending::TYPE;
use crate::client::{Body, DiscardReplies, Request, Wait};

fn request(scratch: &Scratch, text: &str) -> Request {
    scratch
        .broker
        .request(scratch.name("a_#"), scratch.name("b_#"), TYPE, Body::utf8(text))
        .timeout(scratch.wait_limit)
}

pub(super) async fn concurrent(scratch: &Scratch) -> Outcome<String> {
    let ask = async |number: usize| {
        let question = format!("question {number}");
        same("the reply", &request(scratch, &question).await?.body.to_text()?, &question)
    };
    beside_worker(scratch, &scratch.broker, echo, try_join_all((0..20).map(ask))).await?;
    Ok("20 concurrent requests each get their own reply".to_owned())
}

pub(super) async fn late_reply(scratch: &Scratch) -> Outcome<String> {
    drop(request(scratch, "too late").post().await?);
    let dead = "SELECT CAST(CAST(message_body AS varchar(50)) AS nvarchar(50)) FROM ssbroker.dead_letters WHERE service_name = N'a_#';";
    beside_worker(scratch, &scratch.broker, echo, scratch.wait_for(dead, "too late")).await?;
    Ok("a reply that its caller no longer awaits becomes a dead letter".to_owned())
}

pub(super) async fn remembered(scratch: &Scratch) -> Outcome<String> {
    let open = || scratch.broker.requester(scratch.name("a_#"), echo).remember_as(scratch.name("r_#")).open();
    let first = open().await?;
    for text in ["resumed", "forgotten"] {
        let request = first.request(scratch.name("b_#"), TYPE, Body::utf8(text));
        drop(request.note(text).timeout(scratch.wait_limit).post().await?);
    }
    drop(first);

    let second = open().await?;
    let mut unfinished = second.unfinished().await?;
    unfinished.retain(|it| it.note.as_deref() == Some("resumed"));
    same("the number of requests to resume", &unfinished.len(), &1)?;
    let resume = async {
        let reply =
            second.attach(unfinished[0].conversation, Wait::at_most(scratch.wait_limit))?.reply().await?;
        same("the reply", &reply.body.to_text()?, &"resumed")?;
        reply.settle().await?;
        scratch
            .wait_for(
                "SELECT note FROM ssbroker.waiters WHERE message_sequence_number IS NOT NULL;",
                "forgotten",
            )
            .await
    };
    beside_worker(scratch, &scratch.broker, echo, resume).await?;

    scratch.run("UPDATE ssbroker.waiters SET deadline = DATEADD(day, -1, deadline);").await?;
    let forgotten = scratch.broker.forget_requests(Duration::from_secs(3_600), 10).await?;
    same("the number of old requests", &forgotten, &1)?;
    Ok("a restarted requester gets its reply, and an old request is forgotten".to_owned())
}

/// The reply is first in the queue, so the worker has to receive the other groups by name.
pub(super) async fn beside_jobs(scratch: &Scratch) -> Outcome<String> {
    let requester = scratch.broker.requester(scratch.name("b_#"), DiscardReplies).open().await?;
    drop(requester.request(scratch.name("a_#"), TYPE, Body::utf8("a question")).post().await?);
    drop(requester);
    scratch
        .run_waiting(
            "DECLARE @h uniqueidentifier; WAITFOR (RECEIVE @h = conversation_handle FROM [qa_#]);
             SEND ON CONVERSATION @h (N'a reply');",
        )
        .await?;
    scratch.sender(&scratch.broker).send(TYPE, Body::utf8("a job")).await?;
    let worker = scratch.broker.worker(scratch.name("qb_#"), echo).jobs(2);
    beside(worker, scratch.expect_in_any_order("qa_#", &["a job", "a reply"])).await?;
    Ok("a worker of jobs shares its queue with a requester, and takes its reply once it has stopped"
        .to_owned())
}
