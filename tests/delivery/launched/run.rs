//! Plays a plan: sends its messages, runs its activators until all is well, and then for two more minutes.

use std::sync::Arc;
use std::time::Duration;

use ssbroker::Broker;
use ssbroker::activator::test_hooks::launch_tasks;
use ssbroker::client::Table;
use tokio::task::JoinSet;
use tokio::time::{sleep, sleep_until};

use super::activators::{Alarm, Edition, Running};
use super::plan::{
    CHANGED_AT, CORRECTED_AT, Change, Command, JobSetting, Outage, Plan, REJECTED_FOR, Rejection, SECOND,
    Symptom, Work,
};
use super::workers::{self, Facts, Shop, USER};
use crate::delivery::logins::{create_user, run_printed_grants};
use crate::delivery::seeds::Selection;
use crate::support::{Embedded, Log, PROGRAM, recording};

/// A run is stuck if messages are left this long after the end of its plan.
const STUCK: Duration = Duration::from_secs(1_800);
/// How long a run continues when all is well.
const AFTERMATH: Duration = Duration::from_secs(120);
/// The default of `backoff.reset_after`.
const RESET_AFTER: Duration = Duration::from_secs(600);
/// How often the warnings are read, and the finished messages counted.
const STEP: Duration = Duration::from_secs(2);
/// When a pause of the jobs begins.
const PAUSE_FROM: Duration = Duration::from_secs(3);

/// Sends the number `@P2` on dialog `@P1`.
const SEND: &str = "
    DECLARE @h uniqueidentifier = (SELECT handle FROM dbo.Dialogs WHERE id = @P1);
    IF @h IS NULL
    BEGIN
        BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
        INSERT INTO dbo.Dialogs VALUES (@P1, @h);
    END;
    SEND ON CONVERSATION @h (CAST(@P2 AS varchar(9)));";

const REJECT_ATTEMPTS: &str =
    "CREATE TRIGGER ssbroker.no_room ON ssbroker.attempts AFTER INSERT AS THROW 50001, N'no room', 1";
const REJECT_DEAD_LETTERS: &str =
    "CREATE TRIGGER ssbroker.no_room ON ssbroker.dead_letters AFTER INSERT AS THROW 50001, N'no room', 1";
const DROP_TRIGGER: &str = "DROP TRIGGER ssbroker.no_room";

/// The state of a run at one moment.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Sample {
    pub(super) at: Duration,
    /// Whether a message has arrived, and is neither stored nor a dead letter.
    pub(super) has_waiting_message: bool,
    /// Whether an activator says that work is blocked.
    pub(super) is_warned: bool,
}

/// What a run has left.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Outcome {
    /// In the order in which they were stored.
    pub(super) stored: Vec<usize>,
    pub(super) dead: Vec<usize>,
    /// The messages that are still in the queue, or stored as jobs.
    pub(super) left: Vec<usize>,
    /// The dead letters that were requeued.
    pub(super) requeued: Vec<usize>,
    pub(super) samples: Vec<Sample>,
    pub(super) facts: Facts,
    /// The warnings of all activators.
    pub(super) alarms: Vec<Alarm>,
    /// The handled messages and the failed attempts that each activator has counted.
    pub(super) counts: Vec<(u64, u64)>,
    /// The failed processes that all activators have counted.
    pub(super) failed_runs: u64,
}

pub(super) async fn play(plan: &Plan, seed: u64, server: Embedded) -> Outcome {
    let _log = Selection::is_single().then(|| Log::without_driver(true));
    tracing::info!(target: "simulation", "{plan:?}");
    let folder = tempfile::tempdir().unwrap();
    recording::leave_out(&folder.path().to_string_lossy());
    recording::leave_out(PROGRAM);

    let observer = set_up(plan, &server).await;
    let shop = Shop::open(plan.clone(), seed, server);
    let of_processes = Arc::clone(&shop);
    let _processes = launch_tasks(move |task| workers::main(Arc::clone(&of_processes), task));
    let mut activators: Vec<_> =
        (0..plan.activators).map(|number| Running::start(&shop, number, folder.path())).collect();

    let mut surroundings = JoinSet::new();
    surroundings.spawn(send_traffic(Arc::clone(&shop), observer.clone()));
    if let Some(outage) = plan.outage {
        surroundings.spawn(cause(outage, Arc::clone(&shop), observer.clone()));
    }
    if let Some(JobSetting::Pause(length)) = plan.job_setting {
        surroundings.spawn(pause_jobs(length, observer.clone()));
    }
    if let Some(pause) = plan.pause {
        for activator in &activators {
            surroundings.spawn(activator.pause(pause, shop.start));
        }
    }
    if let Some(rejection) = plan.rejection {
        surroundings.spawn(reject_dead_letters(rejection, observer.clone()));
    }
    for (at, edition) in reloads(&shop) {
        for activator in &activators {
            surroundings.spawn(activator.reload(&shop, at, edition));
        }
    }
    let operator = tokio::spawn(requeue_during_pause(Arc::clone(&shop), observer.clone()));

    let mut watch =
        Watch { shop: &shop, observer: &observer, activators: &mut activators, samples: Vec::new() };
    watch.until_finished().await;
    let mut requeued =
        if plan.requeues { requeue_good_dead_letters(plan, &observer).await } else { Vec::new() };
    if !requeued.is_empty() {
        watch.until_finished().await;
    }
    requeued.extend(operator.await.unwrap());
    watch.aftermath().await;
    let samples = watch.samples;
    surroundings.join_all().await;

    let counts = activators.iter().map(Running::counts).collect();
    let failed_runs = activators.iter().map(Running::failed_runs).sum();
    let mut alarms = Vec::new();
    for activator in activators {
        alarms.extend(activator.stop().await);
    }

    let (place, order) = results(plan);
    let stored = numbers_in(&observer, place, order).await;
    let dead = numbers_in(&observer, "ssbroker.dead_letters", "id").await;
    let mut left = numbers_in(&observer, "dbo.Orders", "queuing_order").await;
    if plan.jobs.is_some() {
        left.extend(numbers_in(&observer, "ssbroker.work_items", "id").await);
    }

    let facts = shop.facts().clone();
    Outcome { stored, dead, left, requeued, samples, facts, alarms, counts, failed_runs }
}

/// Creates the database, and lets the backlog reach its age.
async fn set_up(plan: &Plan, server: &Embedded) -> Broker {
    let observer = server.create_database("Shop").await;
    observer.batch(include_str!("objects.sql")).await.unwrap();
    let tables: &[Table] = match plan.jobs {
        Some(_) => &[Table::DeadLetters, Table::WorkItems],
        None => &[Table::DeadLetters],
    };
    observer.ensure_tables(tables).await.unwrap().into_result().unwrap();

    if plan.is_restricted {
        restrict(&observer).await;
    }
    match plan.job_setting {
        Some(JobSetting::Rate(rate)) => set_jobs(&observer, &format!("@rate = N'{rate}'")).await,
        Some(JobSetting::MaxRunning(most)) => set_jobs(&observer, &format!("@max_running = {most}")).await,
        Some(JobSetting::Pause(_)) | None => {}
    }

    for number in 0..plan.backlog {
        send(plan, &observer, number).await;
    }
    sleep(plan.age).await;
    observer
}

/// Creates a user with the grants of `init --login`, and that of the handler's own statement.
async fn restrict(observer: &Broker) {
    observer.batch(&create_user(USER)).await.unwrap();
    let services = "--from web --from-queue dbo.Web --to orders --to-queue dbo.Orders";
    run_printed_grants(observer, &format!("{services} --to-user {USER}")).await;

    let others = format!(
        "GRANT RECEIVE ON dbo.Notices TO {USER};
         GRANT VIEW DEFINITION TO {USER};
         GRANT VIEW DATABASE STATE TO {USER};
         GRANT INSERT ON dbo.Done TO {USER};"
    );
    observer.batch(&others).await.unwrap();
}

async fn set_jobs(broker: &Broker, settings: &str) {
    broker.batch(&format!("EXEC ssbroker.set_jobs N'dbo.Orders', {settings}")).await.unwrap();
}

async fn send(plan: &Plan, broker: &Broker, number: usize) {
    let values = [number % plan.dialogs, number].map(|value| (value as i32).into());
    broker.execute(SEND, &values).await.unwrap();
}

async fn send_traffic(shop: Arc<Shop>, broker: Broker) {
    for number in shop.plan.backlog..shop.plan.messages() {
        sleep_until(shop.start + shop.plan.arrival(number)).await;
        send(&shop.plan, &broker, number).await;
    }
}

/// Causes an outage of the database. The workers cause the other ones themselves.
async fn cause(outage: Outage, shop: Arc<Shop>, broker: Broker) {
    if outage.symptom == Symptom::UncountedAttempts {
        sleep_until(shop.start + outage.from).await;
        broker.batch(REJECT_ATTEMPTS).await.unwrap();

        sleep_until(shop.start + outage.end()).await;
        broker.batch(DROP_TRIGGER).await.unwrap();
    }
}

async fn reject_dead_letters(rejection: Rejection, broker: Broker) {
    let [begin, end] = match rejection {
        Rejection::Denied => [
            format!("DENY INSERT ON ssbroker.dead_letters TO {USER}"),
            format!("REVOKE INSERT ON ssbroker.dead_letters TO {USER}"),
        ],
        Rejection::ByTrigger => [REJECT_DEAD_LETTERS.to_owned(), DROP_TRIGGER.to_owned()],
    };

    broker.batch(&begin).await.unwrap();
    sleep(REJECTED_FOR).await;
    broker.batch(&end).await.unwrap();
}

async fn pause_jobs(length: Duration, broker: Broker) {
    sleep(PAUSE_FROM).await;
    set_jobs(&broker, "@paused = 1").await;

    sleep(length).await;
    set_jobs(&broker, "@paused = 0").await;
}

/// The configurations that follow the first one, with their times.
fn reloads(shop: &Shop) -> Vec<(Duration, Edition)> {
    let plan = &shop.plan;
    let first = Edition::first(shop);
    match plan.change {
        Some(Change::LowerMax(max)) => vec![(CHANGED_AT, Edition { max, ..first })],
        Some(Change::GoodCommand) => vec![(CHANGED_AT, Edition { command: Command::Good, ..first })],
        Some(Change::BrokenCommand) => {
            vec![(CHANGED_AT, Edition { command: Command::Broken, ..first }), (CORRECTED_AT, first)]
        }
        None if plan.reloads => {
            // A reload forgets the failures, so it waits for the end of an outage, like one that deploys a fix.
            let at = plan.outage.map_or(SECOND + plan.end() / 2, |outage| outage.end());
            vec![(at, Edition { release: 2, ..first })]
        }
        None => Vec::new(),
    }
}

/// Returns the numbers of the requeued messages, if the plan has such a pause.
async fn requeue_during_pause(shop: Arc<Shop>, broker: Broker) -> Vec<usize> {
    let Some(pause) = shop.plan.pause.filter(|pause| pause.requeues) else { return Vec::new() };
    sleep_until(shop.start + (pause.from + pause.until) / 2).await;
    requeue_good_dead_letters(&shop.plan, &broker).await
}

/// Returns their numbers.
async fn requeue_good_dead_letters(plan: &Plan, broker: &Broker) -> Vec<usize> {
    let sql =
        "SELECT id, CAST(CAST(message_body AS varchar(9)) AS int) FROM ssbroker.dead_letters ORDER BY id";
    let mut requeued = Vec::new();
    for row in broker.execute(sql, &[]).await.unwrap().into_rows() {
        let number = row.get::<i32>(1).unwrap() as usize;
        if plan.is_good(number) {
            assert!(broker.dead_letters().hand_back(row.get(0).unwrap()).await.unwrap());
            requeued.push(number);
        }
    }
    requeued
}

/// Reads the warnings and counts the finished messages, once in each [`STEP`].
struct Watch<'a> {
    shop: &'a Shop,
    observer: &'a Broker,
    activators: &'a mut [Running],
    samples: Vec<Sample>,
}

impl Watch<'_> {
    /// Continues until the plan has ended and no message waits, or until the run is stuck.
    async fn until_finished(&mut self) {
        let end = self.shop.plan.end();
        let stuck = end.max(self.now()) + STUCK;
        loop {
            let Sample { at, has_waiting_message, .. } = *self.step().await;
            if at >= stuck || (at >= end && !has_waiting_message) {
                return;
            }
        }
    }

    async fn aftermath(&mut self) {
        // The finished messages include rows that have yet to be committed.
        let end = self.now() + SECOND + AFTERMATH;
        while self.now() < end {
            self.step().await;
        }

        // A job hangs more often than one message explains, and in processes that may have waited for minutes before.
        // `crash-loop` then lasts for as long as those runs.
        let has_hanging_job = self.shop.plan.jobs.is_some() && self.shop.plan.has_hangs();
        while has_hanging_job
            && self.now() < end + RESET_AFTER
            && self.activators.iter().any(Running::is_blocked)
        {
            self.step().await;
        }
    }

    fn now(&self) -> Duration {
        self.samples.last().map_or(Duration::ZERO, |sample| sample.at)
    }

    async fn step(&mut self) -> &Sample {
        let plan = &self.shop.plan;
        let at = self.now() + STEP;
        sleep_until(self.shop.start + at).await;

        for activator in &mut *self.activators {
            activator.read_warnings(at);
        }
        let is_warned = self.activators.iter().any(Running::is_blocked);

        let arrived = (0..plan.messages()).filter(|number| plan.arrival(*number) <= at).count();
        let has_waiting_message = finished(plan, self.observer).await < arrived;
        self.samples.push(Sample { at, has_waiting_message, is_warned });
        self.samples.last().unwrap()
    }
}

/// The table or queue to which the handlers write, and the column that has their order.
fn results(plan: &Plan) -> (&'static str, &'static str) {
    if plan.work == Work::Quick { ("dbo.Web", "queuing_order") } else { ("dbo.Done", "id") }
}

async fn finished(plan: &Plan, observer: &Broker) -> usize {
    let (place, _) = results(plan);
    let sql = format!(
        "SELECT (SELECT COUNT(*) FROM {place} WITH (NOLOCK))
            + (SELECT COUNT(*) FROM ssbroker.dead_letters WITH (NOLOCK) WHERE cause <> N'requeued')"
    );
    let count: i32 = observer.execute(&sql, &[]).await.unwrap().first_row().unwrap().get(0).unwrap();
    count as usize
}

async fn numbers_in(observer: &Broker, place: &str, order: &str) -> Vec<usize> {
    let sql = format!("SELECT CAST(CAST(message_body AS varchar(9)) AS int) FROM {place} ORDER BY {order}");
    let rows = observer.execute(&sql, &[]).await.unwrap().into_rows();
    rows.iter().map(|row| row.get::<i32>(0).unwrap() as usize).collect()
}
