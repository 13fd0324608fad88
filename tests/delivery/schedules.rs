//! The invariants of schedules, over some minutes in which the clocks of Berlin or Sydney change.
//!
//! Callers move and cancel a few names in transactions, and register recurring schedules again and again. Handlers are
//! slow and fail. Replicas crash and change between jobs and order, the pump loses deadlocks, and the server fails over.
//!
//! 1. A committed call gives at most one message, and any other call none. The last call for a name gives one.
//! 2. A cancellation that found a message means that it never arrives. One that found none means that it has left.
//! 3. When a run starts, every earlier run of its schedule has committed or is a dead letter.
//! 4. A time that the clock change skips gives one run, and a time that it repeats gives no second run.
//! 5. A schedule whose runs are consumed in time skips none, although its target changes and tables are locked.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fastrand::Rng;
use ssbroker::client::Table;
use ssbroker::{Broker, Delivery, HandlerResult, with_state};
use ssbroker_emulator::value::Timestamp;
use ssbroker_emulator::{Clock, Fault, Faults, Trigger};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::runtime::seeded;
use super::seeds::Selection;
use crate::support::{Embedded, poll};

/// The zone, the moment of a clock change, and the runs of a schedule for 02:01 in the minutes after it.
const CHANGES: [(&str, &str, usize); 4] = [
    ("Europe/Berlin", "2027-03-28T01:00:00Z", 1),
    ("Australia/Sydney", "2027-04-03T16:00:00Z", 0),
    ("Australia/Sydney", "2027-10-02T16:00:00Z", 1),
    ("Europe/Berlin", "2027-10-31T01:00:00Z", 0),
];
const BEFORE_CHANGE: Duration = Duration::from_secs(150);
const TROUBLE: Duration = Duration::from_secs(330);
const RECURRING: [(&str, &str); 4] =
    [("sync", "* * * * *"), ("poll", "* * * * *"), ("hourly", "1 * * * *"), ("nightly", "1 2 * * *")];

const OBJECTS: &str = "CREATE QUEUE Web; CREATE SERVICE web ON QUEUE Web;
    CREATE QUEUE Jobs WITH POISON_MESSAGE_HANDLING (STATUS = OFF); CREATE SERVICE jobs ON QUEUE Jobs ([DEFAULT]);
    CREATE QUEUE Moved; CREATE SERVICE east ON QUEUE Moved ([DEFAULT]); CREATE SERVICE west ON QUEUE Moved ([DEFAULT]);
    CREATE TABLE dbo.Done (body varchar(50)); CREATE TABLE dbo.Calls (id int IDENTITY PRIMARY KEY, name int, what varchar(50));";
/// The bodies of the messages that consumers have finished with.
const FINISHED: &str = "SELECT body FROM dbo.Done WITH (READPAST)
    UNION ALL SELECT CAST(message_body AS varchar(50)) FROM ssbroker.dead_letters WITH (READPAST)";
const UNFINISHED: &str = "SELECT 1 FROM ssbroker.schedules UNION ALL SELECT 1 FROM ssbroker_internal.outgoing
    UNION ALL SELECT 1 FROM dbo.Jobs WHERE message_type_name = N'DEFAULT' UNION ALL SELECT 1 FROM ssbroker.work_items";

struct World {
    connection: String,
    admin: Broker,
    zone: &'static str,
    /// From then on, nothing fails.
    calm: Instant,
    random: Mutex<Rng>,
    /// The runs of each schedule that have started, by conversation and sequence number.
    runs: Mutex<BTreeMap<String, BTreeSet<String>>>,
    violations: Mutex<Vec<String>>,
}

impl World {
    fn below(&self, limit: u64) -> u64 {
        self.random.lock().unwrap().u64(..limit)
    }

    async fn pause(&self, milliseconds: u64) {
        sleep(Duration::from_millis(self.below(milliseconds))).await;
    }

    fn is_troubled(&self) -> bool {
        Instant::now() < self.calm
    }

    /// Repeats a query that a failover has interrupted.
    async fn read<T: serde::de::DeserializeOwned>(&self, sql: &str) -> Vec<T> {
        poll(Duration::from_secs(60), || self.admin.execute(sql, &[])).await.unwrap().deserialize().unwrap()
    }
}

async fn handle(delivery: Delivery, world: Arc<World>) -> HandlerResult {
    let (message, body) = (delivery.message(), delivery.message().body.to_text()?);
    let is_run = RECURRING.iter().any(|(name, _)| *name == body);
    if is_run {
        let finished = world.read::<String>(FINISHED).await.iter().filter(|it| **it == body).count();
        let mut runs = world.runs.lock().unwrap();
        let started = runs.entry(body.clone()).or_default();
        if started.insert(format!("{} {}", message.conversation, message.sequence_number))
            && finished + 1 != started.len()
        {
            world
                .violations
                .lock()
                .unwrap()
                .push(format!("run {} of {body} started after {finished} had finished", started.len()));
        }
    }
    if world.is_troubled() {
        world.pause(if is_run { 70_000 } else { 100 }).await;
        if world.below(3) == 0 {
            return Err("it failed".into());
        }
    }
    delivery.execute("INSERT INTO dbo.Done VALUES (@P1)", &[body.into()]).await?;
    Ok(())
}

/// A program that registers its schedules at every start, and crashes after a while.
async fn replica(world: Arc<World>) {
    loop {
        let process = async {
            let mut broker = Broker::connect(&world.connection).await?;
            for (name, cron) in RECURRING {
                if !world.is_troubled() {
                    break;
                }
                let schedule = broker.sender("web", "jobs").schedule(name).cron(cron).time_zone(world.zone);
                schedule.save(&mut broker, "DEFAULT", name).await?;
            }
            let worker = broker.worker("Jobs", with_state(Arc::clone(&world), handle));
            let is_ordered = world.is_troubled() && world.below(3) == 0;
            let worker = if is_ordered { worker.readers(4) } else { worker.jobs(8) };
            worker.run_forever().await
        };
        let _ended = timeout(Duration::from_secs(20 + world.below(200)), process).await;
        world.pause(2_000).await;
    }
}

/// One transaction. It records each call while the name is locked, so the table has the committed calls in their order.
async fn call(world: &World, broker: &Broker) -> ssbroker::Result<()> {
    let mut tx = broker.begin().await?;
    for _ in 0..=world.below(2) {
        let name = i32::try_from(world.below(3)).unwrap();
        let reminder =
            broker.sender("web", "jobs").schedule(name).after(Duration::from_millis(world.below(4_000)));
        let mut what = format!("call {}", world.below(u64::MAX));
        match world.below(3) {
            0 => what = format!("found {}", reminder.cancel(&mut tx).await?),
            1 => reminder.keep_due().save(&mut tx, "DEFAULT", &*what).await?,
            _ => reminder.save(&mut tx, "DEFAULT", &*what).await?,
        }
        tx.execute("INSERT INTO dbo.Calls (name, what) VALUES (@P1, @P2)", &[name.into(), what.into()])
            .await?;
        world.pause(1_000).await;
    }
    if world.below(5) == 0 { tx.rollback().await } else { tx.commit().await }
}

async fn caller(world: &World) {
    let broker = Broker::connect(&world.connection).await.unwrap();
    while world.is_troubled() {
        let outcome = call(world, &broker).await;
        if let Some(error) =
            outcome.err().filter(|error| !error.is_retryable() && !error.is_connection_lost())
        {
            world.violations.lock().unwrap().push(format!("a call failed: {error:?}"));
        }
        world.pause(6_000).await;
    }
}

async fn disturb(world: &World, faults: &Faults) {
    while world.is_troubled() {
        sleep(Duration::from_secs(1 + world.below(30))).await;
        let steps = [
            "EXEC [ssbroker_internal].[release_once] @hash",
            "EXEC [ssbroker_internal].[send_message]",
            "SET due = @next",
        ];
        match steps.get(usize::try_from(world.below(4)).unwrap()) {
            Some(step) => drop(faults.plan(Trigger::statement().containing(*step).times(1), Fault::Deadlock)),
            None => faults.fail_over(),
        }
    }
    faults.clear();
}

/// Gives a schedule a target for each minute, one of them misspelled, and locks a table while its run becomes due.
async fn change_targets(world: &World) {
    const ARRIVED: &str =
        "SELECT CAST(message_body AS nvarchar(50)), service_name FROM dbo.Moved WITH (NOLOCK)
        WHERE message_type_name = N'DEFAULT'";
    let mut targets = ["East", "east", "east", "east", "west"];
    world.random.lock().unwrap().shuffle(&mut targets);
    for target in targets {
        let register = format!(
            "EXEC ssbroker.schedule N'web', N'{target}', N'moving', N'{target}', @cron = N'* * * * *';
             SELECT 60 - DATEPART(second, SYSUTCDATETIME());"
        );
        let due = Instant::now() + Duration::from_secs(world.read::<u64>(&register).await[0]);
        sleep_until(due - Duration::from_secs(3)).await;
        let table = if world.below(2) == 0 { "retries" } else { "work_items" };
        let lock = format!(
            "SET XACT_ABORT ON; SET LOCK_TIMEOUT 2000; BEGIN TRANSACTION; ALTER TABLE ssbroker.{table} ADD note int NULL;
             WAITFOR DELAY '00:00:{:02}'; ROLLBACK;",
            4 + world.below(10)
        );
        // A failover or a consumer's transaction can prevent the lock.
        let _locked = world.admin.execute(&lock, &[]).await;
        sleep_until(due + Duration::from_secs(40)).await;
        let arrived: Vec<(String, String)> = world.read(ARRIVED).await;
        let expected = Vec::from_iter((target != "East").then(|| (target.to_owned(), target.to_owned())));
        if arrived != expected {
            world.violations.lock().unwrap().push(format!("the run for {target} gave {arrived:?}"));
        }
        world.read::<String>("RECEIVE service_name FROM dbo.Moved;").await;
    }
    world.read::<i32>("EXEC ssbroker.unschedule N'web', N'moving'; SELECT 1;").await;
}

/// Compares the messages that have arrived with the calls of each name.
async fn audit_calls(world: &World) -> Vec<String> {
    let mut arrived: Vec<String> = world.read(FINISHED).await;
    arrived.retain(|body| body.starts_with("call"));
    let (mut violations, mut cancelled) = (Vec::new(), 0);
    for name in 0..3 {
        let calls: Vec<String> =
            world.read(&format!("SELECT what FROM dbo.Calls WHERE name = {name} ORDER BY id")).await;
        for (index, what) in calls.iter().enumerate() {
            let next = calls.get(index + 1).map(String::as_str);
            let count = arrived.extract_if(.., |body| body == what).count();
            cancelled += usize::from(what == "found true");
            let is_right = match (what.starts_with("call"), next) {
                (true, Some("found true")) => count == 0,
                (true, Some("found false") | None) => count == 1,
                (true, Some(_)) => count <= 1,
                (false, next) => next != Some("found true"),
            };
            violations
                .extend((!is_right).then(|| format!("{what}, followed by {next:?}, gave {count} messages")));
        }
    }
    violations.extend((cancelled == 0).then(|| "no cancellation found a message".to_owned()));
    violations.extend(arrived.iter().map(|body| format!("{body} arrived and was never committed")));
    violations
}

async fn play(
    seed: u64,
    server: Embedded,
    (zone, _, nightly_runs): (&'static str, &str, usize),
) -> Vec<String> {
    let admin = server.create_database("Shop").await;
    admin.batch(OBJECTS).await.unwrap();
    admin
        .ensure_tables(&[Table::WorkItems, Table::DeadLetters, Table::Retries, Table::SendProcedure])
        .await
        .unwrap()
        .into_result()
        .unwrap();
    admin.batch("EXEC ssbroker.set_target N'East', N'shared';").await.unwrap();
    let world = Arc::new(World {
        connection: server.emulator.connection_string("Shop") + ";Encrypt=danger_plaintext",
        admin,
        zone,
        calm: Instant::now() + TROUBLE,
        random: Mutex::new(Rng::with_seed(seed)),
        runs: Mutex::default(),
        violations: Mutex::default(),
    });
    let _replicas = [(); 2].map(|()| AbortOnDropHandle::new(tokio::spawn(replica(Arc::clone(&world)))));
    let faults = server.emulator.faults();
    tokio::join!(biased; caller(&world), caller(&world), caller(&world), change_targets(&world), disturb(&world, &faults));
    for (name, _) in RECURRING {
        world.read::<i32>(&format!("EXEC ssbroker.unschedule N'web', N'{name}'; SELECT 1;")).await;
    }
    let is_drained =
        || async { world.read::<i32>(UNFINISHED).await.is_empty().then_some(()).ok_or("messages are left") };
    let drained = poll(Duration::from_secs(900), is_drained).await;
    let mut violations = audit_calls(&world).await;
    violations.extend(drained.err().map(str::to_owned));
    violations.append(&mut world.violations.lock().unwrap());
    for (name, expected) in [("sync", 1..=7), ("hourly", 1..=1), ("nightly", nightly_runs..=nightly_runs)] {
        let runs = world.runs.lock().unwrap().get(name).map_or(0, BTreeSet::len);
        violations.extend((!expected.contains(&runs)).then(|| format!("{name} ran {runs} times")));
    }
    violations
}

#[test]
fn a_call_gives_at_most_one_message_and_runs_never_overlap() {
    simulate(0..1);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_repeat_no_call_and_overlap_no_run() {
    simulate(1..2);
}

fn simulate(seeds: std::ops::Range<u64>) {
    let (selection, start) = (Selection::from_environment(seeds), std::time::Instant::now());
    let mut played = 0;
    while let Some(seed) = selection.seed(played, start.elapsed()) {
        let change = CHANGES[seed as usize % CHANGES.len()];
        let moment: jiff::Timestamp = change.1.parse().unwrap();
        let first = Timestamp::from_unix_ticks(moment.as_second() * 10_000_000).minus(BEFORE_CHANGE);
        let violations = seeded(seed, async |emulator| {
            play(seed, Embedded::with(emulator.clock(Clock::tokio(first))).await, change).await
        });
        assert!(violations.is_empty(), "repeat it with SSBROKER_SIM_SEED={seed}: {violations:#?}");
        played += 1;
    }
}
