//! The program that the activators launch. Each process is a task with a network link of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fastrand::Rng;
use ssbroker::activator::launch::Outcome;
use ssbroker::activator::test_hooks::Task;
use ssbroker::client::{PoisonAction, PoisonPolicy};
use ssbroker::{BrokerOptions, Delivery, HandlerError, HandlerResult, with_state};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::plan::{Command, Plan, Policy, SECOND, Symptom, Trouble, Work};
use crate::delivery::logins::as_user;
use crate::support::{Embedded, Link};

/// The variable that holds the number of a process's activator.
pub(super) const ACTIVATOR: &str = "ACTIVATOR";
/// The user of a plan with a restricted login.
pub(super) const USER: &str = "packer";

const STORE: &str = "INSERT INTO dbo.Done (message_body) VALUES (@P1)";
const END_TRANSACTION: &str = "SELECT CAST('x' AS int)";
const START_UP: Duration = Duration::from_millis(10);
const POSTPONEMENT: Duration = Duration::from_secs(90);
const ABORTED: Outcome = Outcome::Signal(6);

/// The end of a process that has crashed in its handler. Its times count from the start of the activators.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Crash {
    pub(super) activator: String,
    pub(super) launched: Duration,
    pub(super) at: Duration,
    /// Whether a handler of the process had succeeded before.
    pub(super) follows_success: bool,
}

/// One call of the handler. Its times count from the start of the activators.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Call {
    pub(super) number: usize,
    pub(super) at: Duration,
    /// The end of the delay that the latest earlier call for its message has asked for.
    pub(super) due: Option<Duration>,
    /// The command of its process.
    pub(super) command: Command,
    /// How many processes the activator of its process had.
    pub(super) processes: usize,
}

/// What the processes have done.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Facts {
    /// When a handler last succeeded with each message, since the start of the activators.
    pub(super) successes: BTreeMap<usize, Duration>,
    /// How often a handler has returned an error.
    pub(super) failed_calls: u64,
    pub(super) calls: Vec<Call>,
    /// How often each message has crashed a process.
    pub(super) crashes_by_message: BTreeMap<usize, u32>,
    pub(super) launches: usize,
    pub(super) failed_starts: usize,
    pub(super) crashes: Vec<Crash>,
    /// The most processes that each activator had at once.
    pub(super) peaks: BTreeMap<String, usize>,
    /// The errors with which workers have stopped.
    pub(super) errors: Vec<String>,
    running: BTreeMap<String, usize>,
    /// The messages that have reached their trouble before.
    seen: BTreeSet<usize>,
    /// The end of each message's latest postponement.
    postponed: BTreeMap<usize, Duration>,
}

/// What all processes share.
pub(super) struct Shop {
    pub(super) plan: Plan,
    pub(super) server: Embedded,
    /// When the activators started.
    pub(super) start: Instant,
    random: Mutex<Rng>,
    facts: Mutex<Facts>,
    /// Each link takes a port, so later processes use it again.
    spare_links: Mutex<Vec<Link>>,
}

impl Shop {
    pub(super) fn open(plan: Plan, seed: u64, server: Embedded) -> Arc<Self> {
        Arc::new(Self {
            plan,
            server,
            start: Instant::now(),
            random: Mutex::new(Rng::with_seed(seed)),
            facts: Mutex::default(),
            spare_links: Mutex::default(),
        })
    }

    pub(super) fn facts(&self) -> MutexGuard<'_, Facts> {
        self.facts.lock().unwrap()
    }

    /// A recording shows only the transfers of unencrypted connections.
    pub(super) fn connection_string(&self) -> String {
        let connection = self.server.emulator.connection_string("Shop") + ";Encrypt=danger_plaintext";
        if self.plan.is_restricted { as_user(&connection, USER) } else { connection }
    }

    /// How the outage affects a call that is made now.
    fn symptom(&self) -> Option<Symptom> {
        let now = self.start.elapsed();
        let outage = self.plan.outage.filter(|outage| (outage.from..outage.end()).contains(&now))?;
        (self.random.lock().unwrap().u8(..100) < outage.percent).then_some(outage.symptom)
    }

    fn note_call(&self, number: usize, calls: &Calls) {
        let mut facts = self.facts();
        let due = facts.postponed.get(&number).copied();
        let processes = facts.running[&calls.activator];
        facts.calls.push(Call { number, at: self.start.elapsed(), due, command: calls.command, processes });
    }

    fn postpone(&self, number: usize, delay: Duration, reason: &'static str) -> HandlerResult {
        self.facts().postponed.insert(number, self.start.elapsed() + delay);
        Err(HandlerError::retry_after(delay, reason))
    }

    async fn link(&self) -> Link {
        let spare = self.spare_links.lock().unwrap().pop();
        if let Some(link) = spare {
            return link;
        }

        let link = Link::to(&self.server.emulator).await;
        link.delay(1..=3, self.random.lock().unwrap().u64(..));
        link
    }
}

/// What the handlers of one process have done.
struct Calls {
    activator: String,
    command: Command,
    has_succeeded: AtomicBool,
    crash: CancellationToken,
}

/// A running process. Dropping it closes its connections, as an exit, a crash or a kill does.
struct Process {
    shop: Arc<Shop>,
    activator: String,
    link: Link,
}

impl Process {
    async fn start(shop: &Arc<Shop>, activator: String) -> Self {
        let link = shop.link().await;

        let Facts { launches, peaks, running, .. } = &mut *shop.facts();
        *launches += 1;
        let running = running.entry(activator.clone()).or_default();
        *running += 1;
        let peak = peaks.entry(activator.clone()).or_default();
        *peak = (*peak).max(*running);

        Self { shop: Arc::clone(shop), activator, link }
    }

    async fn work(&self, task: Task, calls: Arc<Calls>) -> ssbroker::Result<()> {
        let options =
            BrokerOptions::from_connection_string(&self.link.route(&self.shop.connection_string()))?;
        let launch = task.connect_with(options).await?;

        let worker = launch.worker(with_state((Arc::clone(&self.shop), calls), handle));
        let worker = match self.shop.plan.jobs {
            Some(count) => worker.jobs(count),
            None => worker.readers(self.shop.plan.readers),
        };
        let worker = match self.shop.plan.batch {
            Some(count) => worker.max_messages(count),
            None => worker,
        };
        let worker = match self.shop.plan.program.policy {
            Some(Policy { attempts, discards }) => {
                let action = if discards { PoisonAction::EndConversation } else { PoisonAction::Park };
                worker.poison(PoisonPolicy::new(attempts, action))
            }
            None => worker,
        };
        worker.run_forever().await.map(drop)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.link.cut();
        *self.shop.facts().running.get_mut(&self.activator).unwrap() -= 1;

        // The tasks of its worker must have ended before the link works again.
        let shop = Arc::clone(&self.shop);
        let link = self.link.clone();
        tokio::spawn(async move {
            sleep(SECOND).await;
            link.restore();
            shop.spare_links.lock().unwrap().push(link);
        });
    }
}

pub(super) async fn main(shop: Arc<Shop>, task: Task) -> Outcome {
    let activator = task.variable(ACTIVATOR).unwrap().into_string().unwrap();
    let is_own = |command: &Command| task.last_argument().unwrap() == command.argument();
    let command = Command::ALL.into_iter().find(is_own).unwrap();
    let launched = shop.start.elapsed();
    let process = Process::start(&shop, activator.clone()).await;
    sleep(START_UP).await;
    // Any exit of a resident program is a failure, so no script can hide one.
    if command == Command::Broken && shop.plan.program.hides_crashes && !shop.plan.settings.is_resident {
        return Outcome::Code(0);
    }
    if command == Command::Broken || shop.symptom() == Some(Symptom::FailedStart) {
        shop.facts().failed_starts += 1;
        return Outcome::Code(1);
    }

    let calls = Arc::new(Calls {
        activator: activator.clone(),
        command,
        has_succeeded: AtomicBool::new(false),
        crash: CancellationToken::new(),
    });
    let report = task.variable("SSBROKER_REPORT").unwrap();
    let mut work = Box::pin(process.work(task, Arc::clone(&calls)));
    let stopped = tokio::select! {
        biased;
        () = calls.crash.cancelled() => {
            let follows_success = calls.has_succeeded.load(Ordering::Relaxed);
            let crash = Crash { activator, launched, at: shop.start.elapsed(), follows_success };
            shop.facts().crashes.push(crash);

            // A real crash runs no destructor, so the worker must not report that it has stopped.
            let last_report = std::fs::read(&report).unwrap();
            drop(work);
            std::fs::write(&report, last_report).unwrap();
            return if shop.plan.program.hides_crashes { Outcome::Code(0) } else { ABORTED };
        }
        stopped = &mut work => stopped,
    };
    if shop.plan.program.outlives_worker {
        std::future::pending::<()>().await;
    }

    let Err(error) = stopped else { return Outcome::Code(0) };
    shop.facts().errors.push(error.to_string());
    Outcome::Code(1)
}

async fn handle(delivery: Delivery, (shop, calls): (Arc<Shop>, Arc<Calls>)) -> HandlerResult {
    let result = attempt(&shop, &delivery, &calls).await;
    match result {
        Ok(()) => calls.has_succeeded.store(true, Ordering::Relaxed),
        Err(_) => shop.facts().failed_calls += 1,
    }
    result
}

async fn attempt(shop: &Shop, delivery: &Delivery, calls: &Calls) -> HandlerResult {
    let body = delivery.message().body.as_bytes().to_vec();
    let number: usize = delivery.message().body.to_utf8()?.parse()?;
    shop.note_call(number, calls);
    if shop.plan.work == Work::Slow {
        sleep(shop.plan.work_time).await;
    }

    meet_outage(shop, number, delivery, &calls.crash).await?;
    meet_trouble(shop, number, delivery, &calls.crash).await?;

    match shop.plan.work {
        Work::Slow => drop(delivery.execute(STORE, &[body.into()]).await?),
        Work::Deferred => delivery.execute_deferred(STORE, &[body.into()]).await?,
        Work::Quick => delivery.reply("DEFAULT", body).await?,
    }
    shop.facts().successes.insert(number, shop.start.elapsed());
    Ok(())
}

async fn meet_outage(
    shop: &Shop,
    number: usize,
    delivery: &Delivery,
    crash: &CancellationToken,
) -> HandlerResult {
    match shop.symptom() {
        Some(Symptom::Error) => Err("the warehouse is down".into()),
        Some(Symptom::RetryAfter(delay)) => shop.postpone(number, delay, "the warehouse is down"),
        Some(Symptom::LostTransaction) => Err(delivery.execute(END_TRANSACTION, &[]).await.unwrap_err()),
        Some(Symptom::Crash) => abort(crash).await,
        Some(Symptom::Rejects) => Err(HandlerError::refuse("this release cannot read the order")),
        Some(Symptom::UncountedAttempts | Symptom::FailedStart) | None => Ok(()),
    }
}

async fn meet_trouble(
    shop: &Shop,
    number: usize,
    delivery: &Delivery,
    crash: &CancellationToken,
) -> HandlerResult {
    let is_first_call = shop.facts().seen.insert(number);
    let is_young = shop.start.elapsed() < shop.plan.arrival(number) + POSTPONEMENT;

    match shop.plan.trouble_of(number) {
        // A job that merely fails is retried for a day.
        Some(Trouble::Bad) if shop.plan.jobs.is_some() => Err(HandlerError::refuse("no such customer")),
        Some(Trouble::Bad) => Err("no such customer".into()),
        Some(Trouble::Refused) => Err(HandlerError::refuse("no such customer")),
        Some(Trouble::AlwaysCrashes) => {
            *shop.facts().crashes_by_message.entry(number).or_default() += 1;
            abort(crash).await
        }
        Some(Trouble::CrashesOnce) if is_first_call => abort(crash).await,
        Some(Trouble::Long(time)) => {
            sleep(time).await;
            Ok(())
        }
        Some(Trouble::Hangs) => std::future::pending().await,
        Some(Trouble::SlowRollback) if is_first_call => {
            sleep(3 * SECOND).await;
            delivery.execute(END_TRANSACTION, &[]).await.unwrap_err();
            sleep(SECOND).await;
            Err(HandlerError::retry_after(SECOND, "the stock is being counted"))
        }
        Some(Trouble::Postponed) if is_young => shop.postpone(number, 10 * SECOND, "not paid yet"),
        _ => Ok(()),
    }
}

/// Ends the process, and never returns.
async fn abort(crash: &CancellationToken) -> HandlerResult {
    crash.cancel();
    std::future::pending().await
}
