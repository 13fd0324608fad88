//! The fourth invariant: a job takes effect exactly once, and waits for no other job.
//!
//! Replicas with default settings run jobs from a `Sender` and from `ssbroker.send`, among them runs of bad, slow and
//! waiting jobs and one that kills its process. Each job inserts a row and replies on its shared dialog. Meanwhile
//! replicas crash, freeze, lose their network, restart, and change between jobs and order. The run checks:
//!
//! 1. Every good job has one row and one reply, and no other job has any. Only the killer is a dead letter.
//! 2. While a healthy replica has a free handler, a good job waits at most for the lease of a dead or frozen one. Without
//!    those it is handled within [`PROMPTLY`].

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fastrand::Rng;
use ssbroker::client::{Table, WorkerHandle};
use ssbroker::{Broker, Delivery, HandlerError, HandlerResult, with_state};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;

use super::runtime::on_virtual_time;
use super::seeds::Selection;
use crate::support::{Embedded, Link, poll};

const PROMPTLY: Duration = Duration::from_secs(4);
/// Time for a few leases to run out.
pub(super) const EVENTUALLY: Duration = Duration::from_secs(300);
pub(super) const REPLICAS: usize = 3;
const HANDLERS: usize = 6;
const HAZARDS: [Hazard; 4] = [Hazard::Trouble, Hazard::Deployments, Hazard::Faults, Hazard::Killer];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Hazard {
    /// Runs of jobs that fail, wait or hang.
    Trouble,
    /// Graceful restarts, and a rolling change to an ordered worker and back.
    Deployments,
    /// Crashes, freezes at any request, and network cuts.
    Faults,
    Killer,
}

/// When the handlers of all replicas have started, and how many have run at once.
#[derive(Default)]
pub(super) struct Tally {
    starts: Mutex<Vec<Instant>>,
    /// Each running handler holds a clone.
    running: Arc<()>,
    most_running: AtomicUsize,
}

impl Tally {
    fn start(&self) -> Arc<()> {
        self.starts.lock().unwrap().push(Instant::now());
        self.most_running.fetch_max(Arc::strong_count(&self.running), Ordering::Relaxed);
        Arc::clone(&self.running)
    }

    pub(super) fn starts(&self) -> Vec<Instant> {
        self.starts.lock().unwrap().clone()
    }

    pub(super) fn most_running(&self) -> usize {
        self.most_running.load(Ordering::Relaxed)
    }
}

async fn handle(delivery: Delivery, (crash, tally): (Arc<Notify>, Arc<Tally>)) -> HandlerResult {
    let _running = tally.start();
    let body = delivery.message().body.to_text()?;
    delivery.reply("DEFAULT", &*body).await?;
    let store = "INSERT INTO dbo.Done VALUES (@P1)";
    if delivery.message().sequence_number % 2 == 0 {
        delivery.execute(store, &[body.as_str().into()]).await?;
    } else {
        delivery.execute_deferred(store, &[body.as_str().into()]).await?;
    }
    match body.split(' ').next() {
        Some("bad") => Err("it is bad".into()),
        Some("waits") => Err(HandlerError::retry_after(Duration::from_secs(3_600), "later")),
        Some("slow") => std::future::pending().await,
        Some("lingers") => {
            sleep(Duration::from_secs(5)).await;
            Ok(())
        }
        Some("killer") => {
            crash.notify_one();
            std::future::pending().await
        }
        _ => {
            sleep(Duration::from_millis(body.len() as u64 * 5)).await;
            delivery.end().await
        }
    }
}

/// A process that a service manager starts again whenever it has ended.
pub(super) struct Replica {
    link: Link,
    crash: Arc<Notify>,
    /// The running worker, and whether the next one runs jobs.
    state: Arc<Mutex<(Option<WorkerHandle>, bool)>>,
    _task: AbortOnDropHandle<()>,
}

impl Replica {
    pub(super) async fn start(server: &Embedded, seed: u64, tally: &Arc<Tally>) -> Self {
        let link = Link::to(&server.emulator).await;
        link.delay(1..=3, seed);
        let connection = link.route(&server.emulator.connection_string("Shop")) + ";Encrypt=danger_plaintext";
        let (crash, state) = (Arc::new(Notify::new()), Arc::new(Mutex::new((None, true))));
        let task = tokio::spawn({
            let (link, crash, state) = (link.clone(), Arc::clone(&crash), Arc::clone(&state));
            let tally = Arc::clone(tally);
            async move {
                loop {
                    let process = async {
                        let worker = Broker::connect(&connection)
                            .await?
                            .worker("Jobs", with_state((Arc::clone(&crash), Arc::clone(&tally)), handle));
                        let worker =
                            if state.lock().unwrap().1 { worker.jobs(HANDLERS) } else { worker.readers(2) };
                        state.lock().unwrap().0 = Some(worker.handle());
                        worker.run_forever().await
                    };
                    tokio::select! {
                        biased;
                        () = crash.notified() => link.cut(),
                        _ended = process => sleep(Duration::from_millis(100)).await,
                    }
                    if link.is_down() {
                        sleep(Duration::from_secs(1)).await;
                        link.restore();
                    }
                }
            }
        });
        Self { link, crash, state, _task: AbortOnDropHandle::new(task) }
    }

    fn restart(&self, runs_jobs: bool) {
        let mut state = self.state.lock().unwrap();
        state.1 = runs_jobs;
        state.0.iter().for_each(WorkerHandle::stop);
    }

    pub(super) fn crash(&self) {
        self.crash.notify_one();
    }

    pub(super) fn restore(&self) {
        self.link.restore();
    }

    pub(super) async fn disturb(&self, hazard: Hazard, random: &mut Rng) {
        match (hazard, random.u8(..3)) {
            (Hazard::Deployments, mode) => self.restart(mode > 0),
            (Hazard::Faults, 0) => self.crash(),
            (Hazard::Faults, 1) if !self.link.is_down() => self.link.hold_after(random.usize(1..30)),
            (Hazard::Faults, _) => {
                self.link.cut();
                sleep(Duration::from_millis(random.u64(..2_000))).await;
                self.link.restore();
            }
            _ => {}
        }
    }
}

/// The good jobs that have not taken effect once, and anything else that has.
pub(super) async fn audit(admin: &Broker, good: &[String]) -> Result<(), Vec<String>> {
    let mut violations = Vec::new();
    for (what, sql) in [
        ("rows", "SELECT body FROM dbo.Done WITH (READPAST)"),
        (
            "replies",
            "SELECT CAST(message_body AS varchar(50)) FROM dbo.Web WITH (NOLOCK) WHERE message_type_name = N'DEFAULT'",
        ),
    ] {
        let mut counts: BTreeMap<String, usize> = good.iter().map(|body| (body.clone(), 0)).collect();
        for body in admin.execute(sql, &[]).await.unwrap().deserialize::<String>().unwrap() {
            *counts.entry(body).or_default() += 1;
        }
        let wrong = counts.iter().filter(|(body, count)| **count != usize::from(body.starts_with("good")));
        violations.extend(wrong.map(|(body, count)| format!("{body} has {count} {what}")));
    }
    if violations.is_empty() { Ok(()) } else { Err(violations) }
}

pub(super) async fn send(admin: &Broker, body: &str, random: &mut Rng) {
    match random.bool() {
        true => admin.sender("web", "jobs").send("DEFAULT", body).await.unwrap(),
        false => _ = admin.execute("EXEC ssbroker.send N'web', N'jobs', @P1", &[body.into()]).await.unwrap(),
    }
}

pub(super) async fn create_shop(server: &Embedded) -> Broker {
    let admin = server.create_database("Shop").await;
    let objects = "CREATE QUEUE Web; CREATE SERVICE web ON QUEUE Web; CREATE TABLE dbo.Done (body nvarchar(50));
        CREATE QUEUE Jobs WITH POISON_MESSAGE_HANDLING (STATUS = OFF); CREATE SERVICE jobs ON QUEUE Jobs ([DEFAULT]);";
    admin.batch(objects).await.unwrap();
    let tables = [Table::WorkItems, Table::DeadLetters, Table::SendProcedure];
    admin.ensure_tables(&tables).await.unwrap().into_result().unwrap();
    admin
}

async fn play(seed: u64, hazard: Hazard, server: Embedded) -> Vec<String> {
    let (mut random, admin) = (Rng::with_seed(seed), create_shop(&server).await);
    let mut replicas = Vec::new();
    for index in 0..REPLICAS {
        replicas.push(Replica::start(&server, seed + index as u64, &Arc::default()).await);
    }
    let (mut good, mut violations) = (Vec::new(), Vec::new());
    for wave in 0..4 {
        let trouble = match (hazard, wave) {
            (Hazard::Killer, 1) => ("killer", 1),
            (Hazard::Trouble, _) => [("bad", 40), ("waits", 40), ("slow", 3)][random.usize(..3)],
            _ => ("", 0),
        };
        for number in 0..trouble.1 {
            send(&admin, &format!("{} {wave} {number}", trouble.0), &mut random).await;
        }
        for number in 0..random.usize(10..30) {
            good.push(format!("good {wave} {number}"));
            send(&admin, &good[good.len() - 1], &mut random).await;
            if random.u8(..10) == 0 {
                // The last replica stays healthy.
                replicas[random.usize(..REPLICAS - 1)].disturb(hazard, &mut random).await;
            }
            sleep(Duration::from_millis(random.u64(..20))).await;
        }
        let limit =
            if matches!(hazard, Hazard::Trouble | Hazard::Deployments) { PROMPTLY } else { EVENTUALLY };
        violations.extend(poll(limit, || audit(&admin, &good)).await.err().unwrap_or_default());
        replicas.iter().for_each(Replica::restore);
    }
    // Whatever a frozen replica has sent arrives now, and a killer has time to use up its leases.
    sleep(if hazard == Hazard::Killer { EVENTUALLY } else { PROMPTLY }).await;
    violations.extend(audit(&admin, &good).await.err().unwrap_or_default());
    let dead = admin.dead_letters().list(None, 0, 100).await.unwrap();
    if dead.len() != usize::from(hazard == Hazard::Killer) {
        violations.push(format!("unexpected dead letters: {dead:?}"));
    }
    violations
}

/// Plays each seed with one of the hazards, in turn. `play` returns the violations.
pub(super) fn simulate<H: Copy + std::fmt::Debug>(
    seeds: std::ops::Range<u64>,
    hazards: &[H],
    play: impl AsyncFn(u64, H, Embedded) -> Vec<String>,
) {
    let (selection, start) = (Selection::from_environment(seeds), std::time::Instant::now());
    let (mut played, mut failed) = (0, Vec::new());
    while let Some(seed) = selection.seed(played, start.elapsed()) {
        let hazard = hazards[seed as usize % hazards.len()];
        let violations = on_virtual_time(seed, async |server| play(seed, hazard, server).await);
        if let Some(first) = violations.first() {
            println!("seed {seed}, {hazard:?}: {} violations, such as {first}", violations.len());
            failed.push(seed);
        }
        played += 1;
    }
    assert!(failed.is_empty(), "repeat one of the seeds {failed:?} with SSBROKER_SIM_SEED");
}

#[test]
fn jobs_take_effect_once_and_wait_for_no_other_job() {
    simulate(0..1, &HAZARDS, play);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_lose_repeat_or_delay_no_job() {
    simulate(1..8, &HAZARDS, play);
}

#[test]
#[ignore = "slow"]
fn further_seeds_lose_repeat_or_delay_no_job() {
    simulate(8..32, &HAZARDS, play);
}
