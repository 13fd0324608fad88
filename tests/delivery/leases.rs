//! The fifth invariant: a healthy job whose process can reach the server starts once.
//!
//! Two replicas with default settings run jobs that never fail and take up to 100 seconds. Odd seeds use long workers.
//! Meanwhile one [`Hazard`] strikes again and again. The run checks:
//!
//! 1. Every job starts once, and once more for each process that was killed while it ran.
//! 2. Every start is a first attempt, so no lease counts as lost. No job becomes a dead letter.
//! 3. Every job takes effect once, and no later than the hazard explains.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fastrand::Rng;
use ssbroker::client::workers::{LongHandler, WorkItem};
use ssbroker::client::{DeliveryRef, Message, Table};
use ssbroker::{Broker, Delivery, HandlerResult, with_state};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::jobs::simulate;
use crate::support::{Embedded, Link, poll};

const REPLICAS: usize = 2;
const HANDLERS: usize = 32;
const LONG: Duration = Duration::from_secs(100);
/// The time after which the server gives up a silent connection.
const KEEP_ALIVE: Duration = Duration::from_secs(120);
const STORE: &str = "INSERT INTO dbo.Done VALUES (@P1)";
const OBJECTS: &str = "CREATE QUEUE Web; CREATE SERVICE web ON QUEUE Web; CREATE QUEUE Jobs;
    CREATE SERVICE jobs ON QUEUE Jobs ([DEFAULT]); CREATE TABLE dbo.Done (id int); CREATE TABLE dbo.Gate (id int);";
/// The emulator takes no schema lock on a queue. So this trigger makes a take wait, for the table `Gate`.
const GATE: &str = "CREATE TRIGGER ssbroker.gate ON ssbroker.work_items AFTER INSERT AS
    DECLARE @rows int = (SELECT COUNT(*) FROM dbo.Gate);";
/// A silent connection can have deleted a work item without committing. So the last count waits for locks, once no other
/// job runs that it could deadlock with.
const UNFINISHED: &str =
    "IF EXISTS (SELECT 1 FROM ssbroker.work_items WITH (NOLOCK)) OR EXISTS (SELECT 1 FROM Jobs WITH (NOLOCK))
    SELECT 1 ELSE SELECT COUNT(*) FROM ssbroker.work_items";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Hazard {
    /// The open connections of a replica go silent, and new ones work.
    Silence,
    /// Takes wait for a lock for longer than a lease.
    Lock,
    /// More than the ten connections of the default `Max Pool Size` are held by slow handlers.
    SlowHandlers,
    /// SIGTERM, and SIGKILL long before the shutdown budget ends.
    Kill,
}

impl Hazard {
    /// Five lost leases make a dead letter.
    fn rounds(self) -> usize {
        if self == Self::Kill { 6 } else { 2 }
    }

    /// How much later than its own duration a job may finish.
    fn delay(self) -> Duration {
        Duration::from_secs(match self {
            Self::SlowHandlers => 10,
            Self::Lock => 200,
            // A long worker's silent RECEIVE keeps its message until the keep-alive ends. That can happen in both rounds.
            Self::Silence => 3 * KEEP_ALIVE.as_secs(),
            Self::Kill => 900,
        })
    }
}

struct Job {
    duration: Duration,
    deadline: Instant,
    starts: Vec<Start>,
}

struct Start {
    replica: usize,
    attempt: u32,
    finished: Option<Instant>,
    is_killed: bool,
}

/// What the handlers of one replica know. All replicas share the jobs, whose bodies are their positions.
#[derive(Clone)]
struct Handler {
    jobs: Arc<Mutex<Vec<Job>>>,
    hazard: Hazard,
    replica: usize,
}

impl Handler {
    fn jobs(&self) -> MutexGuard<'_, Vec<Job>> {
        self.jobs.lock().unwrap()
    }

    /// Returns the id of the job, and the position of this start.
    fn start(&self, message: &Message, attempt: u32) -> (usize, usize) {
        let id: usize = message.body.to_text().unwrap().parse().unwrap();
        let starts = &mut self.jobs()[id].starts;
        starts.push(Start { replica: self.replica, attempt, finished: None, is_killed: false });
        (id, starts.len() - 1)
    }

    async fn take_time(&self, (id, start): (usize, usize)) {
        let duration = self.jobs()[id].duration;
        sleep(duration).await;
        self.jobs()[id].starts[start].finished = Some(Instant::now());
    }

    /// A job that has only just finished may not be committed yet.
    fn note_kill(&self) {
        for start in self.jobs().iter_mut().flat_map(|job| &mut job.starts) {
            let is_running = start.finished.is_none_or(|at| at.elapsed() < Duration::from_secs(1));
            start.is_killed |= start.replica == self.replica && is_running;
        }
    }
}

async fn run_job(delivery: Delivery, handler: Handler) -> HandlerResult {
    let start = handler.start(delivery.message(), delivery.attempt());
    let values = [(start.0 as i64).into()];
    if handler.hazard == Hazard::SlowHandlers {
        delivery.execute(STORE, &values).await?;
    }
    handler.take_time(start).await;
    // A statement on a silent connection fails, so its job would not be healthy.
    if matches!(handler.hazard, Hazard::Lock | Hazard::Kill) {
        delivery.execute(STORE, &values).await?;
    }
    Ok(())
}

impl LongHandler for Handler {
    type Output = (usize, usize);

    async fn work(&self, item: &WorkItem) -> HandlerResult<Self::Output> {
        let start = self.start(item.message(), item.attempt());
        if self.hazard != Hazard::SlowHandlers {
            self.take_time(start).await;
        }
        Ok(start)
    }

    async fn complete(&self, start: Self::Output, delivery: &mut DeliveryRef<'_>) -> HandlerResult {
        delivery.execute(STORE, &[(start.0 as i64).into()]).await?;
        if self.hazard == Hazard::SlowHandlers {
            self.take_time(start).await;
        }
        Ok(())
    }
}

struct Replica {
    link: Link,
    connection: String,
    handler: Handler,
    is_long_worker: bool,
    stop: CancellationToken,
    process: Option<AbortOnDropHandle<()>>,
}

impl Replica {
    async fn start(server: &Embedded, handler: Handler, seed: u64) -> Self {
        let link = Link::to(&server.emulator).await;
        link.delay(1..=3, seed + handler.replica as u64);
        let connection = link.route(&server.emulator.connection_string("Shop")) + ";Encrypt=danger_plaintext";
        let (is_long_worker, stop) = (seed % 2 == 1, CancellationToken::new());
        let mut replica = Self { link, connection, handler, is_long_worker, stop, process: None };
        replica.launch().await;
        replica
    }

    async fn launch(&mut self) {
        self.stop = CancellationToken::new();
        let (broker, handler) = (Broker::connect(&self.connection).await.unwrap(), self.handler.clone());
        let (is_long_worker, stop) = (self.is_long_worker, self.stop.clone().cancelled_owned());
        self.process = Some(AbortOnDropHandle::new(tokio::spawn(async move {
            let stopped = match is_long_worker {
                true => broker.long_worker("Jobs", handler).tasks(HANDLERS).run(stop).await,
                false => {
                    broker.worker("Jobs", with_state(handler, run_job)).jobs(HANDLERS).run_until(stop).await
                }
            };
            stopped.unwrap();
        })));
    }

    async fn redeploy(&mut self, grace: Duration) {
        self.stop.cancel();
        sleep(grace).await;
        self.link.cut();
        self.process = None;
        self.handler.note_kill();
        sleep(Duration::from_secs(1)).await;
        self.link.restore();
        self.launch().await;
    }
}

struct Run {
    admin: Broker,
    handler: Handler,
    replicas: Vec<Replica>,
    random: Rng,
}

impl Run {
    /// Sends jobs on a conversation of their own. A long worker runs them one after the other.
    async fn send(&self, durations: &[Duration]) {
        let dialog = self.admin.dialog("web", "jobs").begin().await.unwrap();
        let mut deadline = Instant::now() + self.handler.hazard.delay();
        for &duration in durations {
            deadline += duration;
            let id = self.handler.jobs().len();
            self.handler.jobs().push(Job { duration, deadline, starts: Vec::new() });
            dialog.send("DEFAULT", id.to_string()).await.unwrap();
        }
    }

    async fn pause(&mut self, milliseconds: std::ops::Range<u64>) {
        sleep(Duration::from_millis(self.random.u64(milliseconds))).await;
    }

    async fn send_short_jobs(&mut self) {
        for _ in 0..self.random.usize(3..8) {
            let duration = Duration::from_millis(self.random.u64(..3_000));
            self.send(&[duration]).await;
            self.pause(0..1_000).await;
        }
    }

    async fn round(&mut self) {
        let hazard = self.handler.hazard;
        for _ in 0..if hazard == Hazard::SlowHandlers { 25 } else { 3 } {
            let duration = LONG - Duration::from_millis(self.random.u64(..30_000));
            // A long worker takes nothing while a slow completion has a successor in its group.
            let is_alone = hazard == Hazard::SlowHandlers && self.replicas[0].is_long_worker;
            let durations = [duration, Duration::ZERO];
            self.send(if is_alone { &durations[..1] } else { &durations[..] }).await;
        }
        self.send_short_jobs().await;
        self.pause(0..20_000).await;
        match hazard {
            Hazard::Silence => self.replicas.iter().for_each(|replica| replica.link.abandon_for(KEEP_ALIVE)),
            Hazard::Lock => self.block_takes().await,
            Hazard::SlowHandlers => {}
            Hazard::Kill => {
                for replica in &mut self.replicas {
                    replica.redeploy(Duration::from_millis(self.random.u64(100..10_000))).await;
                }
            }
        }
        self.send_short_jobs().await;
        // The next kill meets the same jobs again, after their leases have ended.
        sleep(if hazard == Hazard::Kill { Duration::from_secs(65) } else { LONG }).await;
    }

    async fn block_takes(&mut self) {
        let mut lock = self.admin.begin().await.unwrap();
        lock.execute("SELECT * FROM dbo.Gate WITH (TABLOCKX)", &[]).await.unwrap();
        let first = self.handler.jobs().len();
        self.send_short_jobs().await;
        self.pause(40_000..70_000).await;
        let is_blocked = self.handler.jobs()[first..].iter().all(|job| job.starts.is_empty());
        assert!(is_blocked, "the lock has held up no take");
        lock.commit().await.unwrap();
    }

    async fn numbers(&self, sql: &str) -> Vec<i32> {
        self.admin.execute(sql, &[]).await.unwrap().deserialize().unwrap()
    }

    async fn audit(&self) -> Vec<String> {
        let is_done = || async { (self.numbers(UNFINISHED).await == [0]).then_some(()).ok_or(()) };
        let mut violations = Vec::new();
        if poll(LONG + self.handler.hazard.delay(), is_done).await.is_err() {
            violations.push("some jobs are never done".to_owned());
        }
        let dead = self.admin.dead_letters().list(None, 0, 100).await.unwrap();
        violations.extend(dead.iter().map(|letter| format!("a dead letter: {letter:?}")));
        let mut rows = BTreeMap::<usize, usize>::new();
        for id in self.numbers("SELECT id FROM dbo.Done WITH (READPAST)").await {
            *rows.entry(id as usize).or_default() += 1;
        }
        let has_rows = self.handler.hazard != Hazard::Silence || self.replicas[0].is_long_worker;
        for (id, job) in self.handler.jobs().iter().enumerate() {
            let rows = has_rows.then(|| rows.get(&id).copied().unwrap_or_default());
            violations
                .extend(job.violation(rows).map(|text| format!("job {id} of {:?} {text}", job.duration)));
        }
        violations
    }
}

impl Job {
    fn violation(&self, rows: Option<usize>) -> Option<String> {
        let Some((last, earlier)) = self.starts.split_last() else { return Some("never started".to_owned()) };
        let attempts: Vec<u32> = self.starts.iter().map(|start| start.attempt).collect();
        if earlier.iter().any(|start| !start.is_killed) {
            Some(format!("started again although its process lived, with the attempts {attempts:?}"))
        } else if attempts.iter().any(|attempt| *attempt != 1) {
            Some(format!("started with the attempts {attempts:?}"))
        } else if last.finished.is_none_or(|at| at > self.deadline) {
            Some(format!("finished too late, by {:?}", last.finished.map(|at| at - self.deadline)))
        } else {
            rows.filter(|rows| *rows != 1).map(|rows| format!("has {rows} rows"))
        }
    }
}

async fn play(seed: u64, hazard: Hazard, server: Embedded) -> Vec<String> {
    let admin = server.create_database("Shop").await;
    admin.batch(OBJECTS).await.unwrap();
    admin.ensure_tables(&[Table::WorkItems, Table::DeadLetters]).await.unwrap().into_result().unwrap();
    if hazard == Hazard::Lock {
        admin.batch(GATE).await.unwrap();
        // A lock timeout in a trigger rolls the whole take back, and five of those would disable the queue.
        admin.batch("ALTER QUEUE Jobs WITH POISON_MESSAGE_HANDLING (STATUS = OFF);").await.unwrap();
    }
    let (handler, mut replicas) = (Handler { jobs: Arc::default(), hazard, replica: 0 }, Vec::new());
    for replica in 0..REPLICAS {
        replicas.push(Replica::start(&server, Handler { replica, ..handler.clone() }, seed).await);
    }
    let mut run = Run { admin, handler, replicas, random: Rng::with_seed(seed) };
    for _ in 0..hazard.rounds() {
        run.round().await;
    }
    run.audit().await
}

#[test]
fn a_silent_connection_restarts_no_job() {
    simulate(0..2, &[Hazard::Silence], play);
}

#[test]
#[ignore = "slow, portable"]
fn a_take_that_waits_for_a_lock_restarts_no_job() {
    simulate(0..2, &[Hazard::Lock], play);
}

#[test]
#[ignore = "slow, portable"]
fn slow_handlers_with_connections_hold_up_no_other_job() {
    simulate(0..2, &[Hazard::SlowHandlers], play);
}

#[test]
#[ignore = "slow, portable"]
fn a_kill_during_a_shutdown_costs_no_attempt() {
    simulate(0..2, &[Hazard::Kill], play);
}

#[test]
#[ignore = "slow"]
fn further_seeds_start_each_healthy_job_once() {
    for hazard in [Hazard::Silence, Hazard::Lock, Hazard::SlowHandlers, Hazard::Kill] {
        simulate(2..4, &[hazard], play);
    }
}
