//! Two workers obey the pause and the limits of their queue, and keep its history. The limit on running jobs rests on a
//! lock and on a count without locks, which only a real server can put to the test.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use tokio::time::sleep;

use super::super::problem::{Outcome, Problem};
use super::super::scratch::Scratch;
use super::receiving::beside;
use super::sending::TYPE;
use crate::client::{Body, Broker, Delivery, HandlerResult, with_state};

const JOBS: u32 = 60;
const MAX_RUNNING: u32 = 3;

const OBJECTS: &str = "CREATE USER [u_#] WITHOUT LOGIN; ALTER ROLE [ssbroker_consumer] ADD MEMBER [u_#];
    GRANT RECEIVE ON [qb_#] TO [u_#];";
pub(super) const COUNT_SEEN: &str =
    "SELECT COUNT(consumer_seconds) FROM ssbroker.job_counts WHERE queue = N'[dbo].[qb_#]';";
pub(super) const COUNT_FINISHED: &str = "SELECT COUNT(*), COUNT(DISTINCT message_body) FROM ssbroker.finished_jobs WITH (NOLOCK) WHERE queue_name = N'[dbo].[qb_#]';";

#[derive(Default)]
struct Counts {
    started: AtomicU32,
    running: AtomicU32,
    most_running: AtomicU32,
}

/// Every second job has a statement, and so writes its history in its own transaction.
async fn handle(delivery: Delivery, counts: Arc<Counts>) -> HandlerResult {
    let started = counts.started.fetch_add(1, Ordering::SeqCst);
    counts.most_running.fetch_max(counts.running.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
    sleep(Duration::from_millis(20)).await;
    counts.running.fetch_sub(1, Ordering::SeqCst);
    if started.is_multiple_of(2) {
        delivery.execute("SELECT 1;", &[]).await?;
    }
    Ok(())
}

/// One worker has the user's login, and the other is only a member of `ssbroker_consumer`.
pub(super) async fn hold(scratch: &Scratch) -> Outcome<String> {
    scratch.run(OBJECTS).await?;
    let settings =
        format!("@paused = 1, @max_running = {MAX_RUNNING}, @rate = N'40/s', @keep_seconds = 3600");
    scratch.run(&format!("EXEC ssbroker.set_jobs @queue = N'qb_#', {settings};")).await?;
    let jobs = (0..JOBS).map(|number| (TYPE, Body::utf8(number.to_string())));
    let sent = scratch.sender(&scratch.broker).send_all(jobs).await?;
    sent.into_iter().try_for_each(|outcome| outcome.into_result())?;

    let counts = Arc::new(Counts::default());
    let worker =
        |broker: Broker| broker.worker(scratch.name("qb_#"), with_state(Arc::clone(&counts), handle)).jobs(8);
    let owner = worker(scratch.connect(|options| options).await?);
    let consumer = worker(scratch.connect_as("u_#").await?);
    beside(owner, beside(consumer, resume(scratch, &counts))).await?;
    match counts.most_running.load(Ordering::SeqCst) {
        ..=MAX_RUNNING => Ok(format!(
            "two workers obey a pause, run at most {MAX_RUNNING} jobs at once, and record each once"
        )),
        most => {
            Err(Problem::failed(format!("at most {MAX_RUNNING} jobs at once"), format!("{most} ran at once")))
        }
    }
}

async fn resume(scratch: &Scratch, counts: &Counts) -> Outcome {
    // A worker records that it lives after its first take.
    scratch.wait_for(COUNT_SEEN, "1").await?;
    if counts.started.load(Ordering::SeqCst) > 0 {
        return Err(Problem::failed("no job starts during a pause", "a job started"));
    }
    scratch.run("EXEC ssbroker.set_jobs @queue = N'qb_#', @paused = 0;").await?;
    scratch.wait_for(COUNT_FINISHED, &format!("{JOBS} {JOBS}")).await
}
