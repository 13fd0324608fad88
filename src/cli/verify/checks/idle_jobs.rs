//! An idle worker of jobs only waits for messages, and runs its periodic checks in those requests.

use super::super::problem::Outcome;
use super::super::scratch::Scratch;
use super::job_limits::{COUNT_FINISHED, COUNT_SEEN};
use super::receiving::beside;
use super::sending::TYPE;
use crate::client::{Body, Delivery, HandlerResult};

const FORGET_CONSUMER: &str =
    "UPDATE ssbroker.job_queues SET consumer_seen = NULL WHERE queue_name = N'[dbo].[qb_#]';";

pub(super) async fn stays_ready(scratch: &Scratch) -> Outcome<String> {
    scratch.run("EXEC ssbroker.set_jobs @queue = N'qb_#', @keep_seconds = 3600;").await?;
    let broker = scratch.connect(|options| options).await?;
    beside(broker.worker(scratch.name("qb_#"), succeed).jobs(1), send_after_idle_time(scratch)).await?;
    Ok("an idle worker keeps recording that it is alive, and then runs a new job".to_owned())
}

async fn succeed(_delivery: Delivery) -> HandlerResult {
    Ok(())
}

async fn send_after_idle_time(scratch: &Scratch) -> Outcome {
    scratch.wait_for(COUNT_SEEN, "1").await?;
    scratch.run(FORGET_CONSUMER).await?;
    scratch.wait_for(COUNT_SEEN, "1").await?;

    scratch.sender(&scratch.broker).send(TYPE, Body::utf8("late")).await?;
    scratch.wait_for(COUNT_FINISHED, "1 1").await
}
