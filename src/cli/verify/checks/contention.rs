//! Two workers share many jobs beside an open transaction. On a small table SQL Server prefers a scan, which waits for
//! every locked row. The emulator has no plans, so only a real server can show that no statement of a lease does so.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::super::problem::{Outcome, Problem};
use super::super::scratch::Scratch;
use super::receiving::beside;
use super::sending::TYPE;
use crate::client::{Body, Broker, Delivery, HandlerResult, WorkerHandle, with_state};

const JOBS: usize = 500;
const HANDLERS: usize = 8;
/// The jobs come in waves, so that some run during the first heartbeat. That takes ten seconds anyway.
const WAVE: usize = 50;
const WAVE_PAUSE: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_millis(50);

const OBJECTS: &str = "CREATE TABLE dbo.t_# (number int NOT NULL);
    CREATE TABLE dbo.l_# (id bigint NOT NULL, lease uniqueidentifier NOT NULL, leased_until datetime2(3) NOT NULL);
    CREATE USER [u_#] WITHOUT LOGIN; ALTER ROLE [ssbroker_consumer] ADD MEMBER [u_#];
    GRANT RECEIVE ON [qb_#] TO [u_#]; GRANT INSERT ON dbo.t_# TO [u_#];";
/// A long worker keeps such a lock while it completes an item.
const LOCK_FOREIGN_ROW: &str = "INSERT INTO ssbroker.work_items (queue_name, stored, due, attempts, conversation_group_id,
        conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, validation, priority)
    VALUES (N'[dbo].[qa_#]', SYSUTCDATETIME(), SYSUTCDATETIME(), 0, NEWID(), NEWID(), 0, N'a_#', N'DEFAULT', N'DEFAULT', N'N', 5);
    BEGIN TRANSACTION; DELETE FROM ssbroker.work_items WITH (ROWLOCK) WHERE queue_name = N'[dbo].[qa_#]';";
const COUNT_JOBS: &str =
    "SELECT COUNT(*) FROM ssbroker.work_items WITH (NOLOCK) WHERE queue_name = N'[dbo].[qb_#]';";
const COUNT_MESSAGES: &str = "SELECT COUNT(*) FROM [qb_#] WITH (NOLOCK);";
const NOTE_LEASES: &str =
    "INSERT INTO dbo.l_# SELECT id, lease, leased_until FROM ssbroker.work_items WITH (NOLOCK)
    WHERE lease IS NOT NULL;";
const COUNT_RENEWED: &str = "SELECT COUNT(*) AS renewed_leases FROM ssbroker.work_items AS w WITH (NOLOCK)
    JOIN dbo.l_# AS l ON l.id = w.id AND l.lease = w.lease AND l.leased_until < w.leased_until;";

/// What the handlers of both workers share.
struct Jobs {
    insert: String,
    /// How often each job has started. Its body is its position.
    starts: Vec<AtomicU32>,
    /// Until then all jobs wait, so that neither worker can take them all.
    go: CancellationToken,
    /// Until then the first job of each worker runs.
    renewed: CancellationToken,
}

/// The state of one worker's handlers.
#[derive(Clone)]
struct Replica {
    jobs: Arc<Jobs>,
    has_long_job: Arc<AtomicBool>,
}

/// Every second job has a statement, and commits by itself. The worker ends the others together.
async fn handle(delivery: Delivery, Replica { jobs, has_long_job }: Replica) -> HandlerResult {
    let number: u16 = delivery.message().body.to_text()?.parse()?;
    jobs.starts.get(usize::from(number)).ok_or("an unknown job")?.fetch_add(1, Ordering::Relaxed);
    let is_long = !has_long_job.swap(true, Ordering::Relaxed);
    let release = if is_long { &jobs.renewed } else { &jobs.go };
    release.cancelled().await;
    if number.is_multiple_of(2) {
        delivery.execute(jobs.insert.as_str(), &[i32::from(number).into()]).await?;
    }
    Ok(())
}

/// One worker has the user's login, and the other is only a member of `ssbroker_consumer`.
pub(super) async fn jobs(scratch: &Scratch) -> Outcome<String> {
    scratch.run(OBJECTS).await?;
    let blocker = scratch.session().await?;
    blocker.run(LOCK_FOREIGN_ROW).await?;

    let jobs = Arc::new(Jobs {
        insert: scratch.statement("INSERT INTO dbo.t_# VALUES (@P1);"),
        starts: (0..JOBS).map(|_| AtomicU32::new(0)).collect(),
        go: CancellationToken::new(),
        renewed: CancellationToken::new(),
    });

    let worker = |broker: Broker| {
        let replica = Replica { jobs: Arc::clone(&jobs), has_long_job: Arc::default() };
        broker.worker(scratch.name("qb_#"), with_state(replica, handle)).jobs(HANDLERS)
    };
    let owner = worker(scratch.connect(|options| options).await?);
    let consumer = worker(scratch.connect_as("u_#").await?);
    let workers = [("the owner", owner.handle()), ("a member of ssbroker_consumer", consumer.handle())];

    let work = async {
        // After a failure, the shutdown need not wait for the jobs.
        let _release = [&jobs.go, &jobs.renewed].map(|token| token.clone().drop_guard());
        tokio::select! {
            biased;
            problem = first_problem(&jobs, &workers) => Err(problem),
            outcome = run_jobs(scratch, &jobs) => outcome,
        }
    };
    beside(owner, beside(consumer, work)).await?;

    problem(&jobs, &workers).map_or(Ok(()), Err)?;
    blocker.expect("SELECT @@TRANCOUNT; ROLLBACK;", "1").await?;
    Ok(format!("two workers renew their leases and run {JOBS} jobs once each, beside an open transaction"))
}

async fn run_jobs(scratch: &Scratch, jobs: &Jobs) -> Outcome {
    let sender = scratch.sender(&scratch.broker);
    for first in (0..JOBS).step_by(WAVE) {
        let wave = (first..first + WAVE).map(|number| (TYPE, Body::utf8(number.to_string())));
        sender.send_all(wave).await?.into_iter().try_for_each(|outcome| outcome.into_result())?;
        if first == 0 {
            scratch.wait_for(COUNT_JOBS, &(2 * HANDLERS).to_string()).await?;
            scratch.run(NOTE_LEASES).await?;
            jobs.go.cancel();
        }
        sleep(WAVE_PAUSE).await;
    }
    scratch.wait_for(COUNT_MESSAGES, "0").await?;
    scratch.wait_for(COUNT_JOBS, "2").await?;
    scratch.wait_for(COUNT_RENEWED, "2").await?;
    jobs.renewed.cancel();
    scratch.wait_for(COUNT_JOBS, "0").await?;
    if let Some(number) = jobs.starts.iter().position(|starts| starts.load(Ordering::Relaxed) == 0) {
        return Err(Problem::failed("each job starts once", format!("job {number} never started")));
    }
    scratch
        .expect("SELECT COUNT(*), COUNT(DISTINCT number) FROM dbo.t_#;", &format!("{0} {0}", JOBS / 2))
        .await
}

async fn first_problem(jobs: &Jobs, workers: &[(&str, WorkerHandle)]) -> Problem {
    loop {
        if let Some(problem) = problem(jobs, workers) {
            return problem;
        }
        sleep(POLL).await;
    }
}

/// A worker repeats a request after a deadlock or a lock timeout, so only its statistics show them.
fn problem(jobs: &Jobs, workers: &[(&str, WorkerHandle)]) -> Option<Problem> {
    for (user, worker) in workers {
        let stats = worker.stats();
        if stats.troubles + stats.failures > 0 {
            let seen = format!("{} requests and {} jobs of {user} failed", stats.troubles, stats.failures);
            return Some(Problem::failed("no deadlock, lock timeout or other error", seen));
        }
    }
    let number = jobs.starts.iter().position(|starts| starts.load(Ordering::Relaxed) > 1)?;
    Some(Problem::failed("each job starts once", format!("job {number} started again")))
}
