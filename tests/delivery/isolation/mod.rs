//! The second invariant: one message's trouble stays its own.
//!
//! A seed selects replicas of a worker with default settings, what their handler does in the database, the messages that
//! cause trouble, and what else happens meanwhile. The run then checks three things:
//!
//! 1. No good message becomes a dead letter, except the four that each replica may need to recognise an outage.
//! 2. No handler that has succeeded runs again, unless a connection was lost.
//! 3. Each good message is handled in the order of its dialog. Unless it is behind trouble in that dialog, it is handled
//!    within [`PROMPTLY`].
//!
//! The dialogs here are small and the sender's own. `pools.rs` has large backlogs on the 16 dialogs of a default sender.

mod pools;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fastrand::Rng;
use ssbroker::client::{Table, WorkerHandle};
use ssbroker::{Broker, Delivery, HandlerError, HandlerResult};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use super::runtime::on_virtual_time;
use super::seeds::Selection;
use crate::support::{Embedded, Link, poll};

/// How long a good message may wait after it was sent and after the last outage.
const PROMPTLY: Duration = Duration::from_secs(30);
/// How long a slow handler takes, and how long a deferred message waits.
const LONG: Duration = Duration::from_secs(50);
/// How many dead letters an outage may cost each replica, if the handler reports it as an ordinary error.
const BEFORE_A_PAUSE: usize = 4;
const STOCK_ROWS: usize = 5;

const OBJECTS: &str = "
    CREATE QUEUE dbo.Web; CREATE SERVICE web ON QUEUE dbo.Web;
    CREATE QUEUE dbo.Orders WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT]);
    CREATE TABLE dbo.Dialogs (number int PRIMARY KEY, handle uniqueidentifier NOT NULL);
    CREATE TABLE dbo.Done (id int IDENTITY PRIMARY KEY, number int NOT NULL);
    CREATE TABLE dbo.Stock (id int PRIMARY KEY, taken int NOT NULL);
    INSERT INTO dbo.Stock VALUES (0, 0), (1, 0), (2, 0), (3, 0), (4, 0);";

const SEND: &str = "
    DECLARE @h uniqueidentifier = (SELECT handle FROM dbo.Dialogs WHERE number = @P1);
    IF @h IS NULL BEGIN
        BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
        INSERT INTO dbo.Dialogs VALUES (@P1, @h);
    END;
    SEND ON CONVERSATION @h (CAST(@P2 AS varchar(9)));";

/// What the handler does with a good message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Work {
    UpdatesSharedRow,
    ReadsOnAnotherConnection,
    ReadsItsNewId,
    Replies,
    /// Most messages only get a reply, so the first statement comes in the middle of a batch.
    RarelyUpdates,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Trouble {
    /// The service that the handler calls always fails for this message.
    Fails,
    Rejected,
    /// A conversion error rolls the transaction back.
    RollsBack,
    Slow,
    Deferred,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    Nothing,
    /// Five messages or more always fail, each on a dialog of its own, ahead of all others.
    RunOfFailures,
    /// The service that the handler calls fails for every message.
    Outage {
        seconds: u64,
        asks_to_wait: bool,
    },
    GracefulRestarts,
    LostConnections,
}

#[derive(Clone, Copy, Debug)]
struct Order {
    dialog: usize,
    trouble: Option<Trouble>,
}

#[derive(Debug)]
struct Plan {
    replicas: usize,
    readers: usize,
    work: Work,
    event: Event,
    /// How many of the orders are sent before the workers start.
    backlog: usize,
    orders: Vec<Order>,
}

impl Plan {
    fn from_seed(seed: u64) -> Self {
        use Trouble::{Deferred, Fails, Rejected, RollsBack, Slow};
        use Work::{RarelyUpdates, ReadsItsNewId, ReadsOnAnotherConnection, Replies, UpdatesSharedRow};
        let mut random = Rng::with_seed(seed);
        let (replicas, readers) = (random.usize(1..=3), random.usize(1..=4));
        let work = [UpdatesSharedRow, ReadsOnAnotherConnection, ReadsItsNewId, Replies, RarelyUpdates]
            [seed as usize % 5];
        let outage = Event::Outage { seconds: random.u64(1..40), asks_to_wait: random.bool() };
        let events =
            [Event::Nothing, Event::RunOfFailures, outage, Event::GracefulRestarts, Event::LostConnections];
        let event = events[random.usize(..events.len())];
        let (dialogs, count) = (random.usize(3..40), random.usize(40..100));
        let mut orders: Vec<_> =
            (0..count).map(|_| Order { dialog: random.usize(..dialogs), trouble: None }).collect();
        for trouble in [Fails, Rejected, RollsBack, Slow, Deferred] {
            let is_possible = match trouble {
                // A slow handler needs another reader beside it, and a restart would wait for it.
                Slow => readers > 1 && event != Event::GracefulRestarts,
                // The messages before a worker's first statement share its transaction.
                RollsBack => !matches!(work, Replies | RarelyUpdates),
                _ => true,
            };
            if is_possible && random.bool() {
                orders[random.usize(..count)].trouble = Some(trouble);
            }
        }
        let run = if event == Event::RunOfFailures { random.usize(5..25) } else { 0 };
        orders.splice(..0, (0..run).map(|at| Order { dialog: dialogs + at, trouble: Some(Fails) }));
        Self { replicas, readers, work, event, backlog: random.usize(..=orders.len()), orders }
    }

    /// Whether nothing in its own dialog can delay this order. A later slow one can, if they share a batch.
    fn is_unhindered(&self, number: usize) -> bool {
        let hinders = |(at, order): (usize, &Order)| {
            order.dialog == self.orders[number].dialog
                && order.trouble.is_some_and(|trouble| at <= number || trouble == Trouble::Slow)
        };
        !self.orders.iter().enumerate().any(hinders)
    }

    fn is_good(&self, number: usize) -> bool {
        matches!(self.orders[number].trouble, None | Some(Trouble::Slow | Trouble::Deferred))
    }

    /// Behind a run of failures, a consumer cannot tell one more failing message from an outage. Its dialog waits.
    fn must_finish(&self, number: usize) -> bool {
        self.is_good(number) && (self.event != Event::RunOfFailures || self.is_unhindered(number))
    }
}

#[derive(Default)]
struct Observed {
    sent: Vec<Instant>,
    /// When the handler of each order has succeeded.
    successes: BTreeMap<usize, Vec<Instant>>,
    /// The end of the outage, or of the time without connections.
    recovery: Option<Instant>,
}

struct Shop {
    plan: Plan,
    observer: Broker,
    observed: Mutex<Observed>,
}

type Replica = (WorkerHandle, JoinHandle<ssbroker::Result<ssbroker::StopReason>>);

impl Shop {
    async fn handle(&self, delivery: Delivery, broker: &Broker) -> HandlerResult {
        let number: usize = delivery.message().body.to_utf8()?.parse()?;
        let (sent, recovery) = {
            let observed = self.observed.lock().unwrap();
            (observed.sent[number], observed.recovery)
        };
        match self.plan.event {
            Event::Outage { asks_to_wait, .. } if recovery.is_some_and(|end| Instant::now() < end) => {
                let wait = HandlerError::retry_after(Duration::from_secs(1), "the service is down");
                return Err(if asks_to_wait { wait } else { "the service is down".into() });
            }
            _ => {}
        }
        match self.plan.orders[number].trouble {
            Some(Trouble::Fails) => return Err("the service fails for this order".into()),
            Some(Trouble::Rejected) => return Err(HandlerError::refuse("the order is invalid")),
            Some(Trouble::RollsBack) => drop(delivery.execute("SELECT CAST('x' AS int)", &[]).await?),
            Some(Trouble::Slow) => sleep(LONG).await,
            Some(Trouble::Deferred) if sent.elapsed() < LONG => {
                return Err(HandlerError::retry_after(LONG, "it is too early"));
            }
            _ => {}
        }
        self.work(&delivery, broker, number).await?;
        self.observed.lock().unwrap().successes.entry(number).or_default().push(Instant::now());
        Ok(())
    }

    async fn work(&self, delivery: &Delivery, broker: &Broker, number: usize) -> HandlerResult {
        let row = [((number * number / 3 % STOCK_ROWS) as i32).into()];
        let update = "UPDATE dbo.Stock SET taken = taken + 1 WHERE id = @P1";
        match self.plan.work {
            Work::UpdatesSharedRow if number % 2 == 1 => delivery.execute_deferred(update, &row).await?,
            Work::UpdatesSharedRow => drop(delivery.execute(update, &row).await?),
            Work::RarelyUpdates if number % 16 == 15 => drop(delivery.execute(update, &row).await?),
            Work::ReadsOnAnotherConnection => {
                broker.execute("SELECT taken FROM dbo.Stock WHERE id = @P1", &row).await?;
                delivery.execute(update, &row).await?;
            }
            Work::ReadsItsNewId => {
                let insert = "INSERT INTO dbo.Done (number) VALUES (@P1); SELECT SCOPE_IDENTITY()";
                delivery.execute(insert, &[(number as i32).into()]).await?;
            }
            Work::Replies | Work::RarelyUpdates => {}
        }
        delivery.reply("DEFAULT", delivery.message().body.clone()).await
    }

    fn start_replica(self: &Arc<Self>, broker: &Broker) -> Replica {
        let (shop, own) = (Arc::clone(self), broker.clone());
        let worker = broker.worker("dbo.Orders", move |delivery: Delivery| {
            let (shop, own) = (Arc::clone(&shop), own.clone());
            async move { shop.handle(delivery, &own).await }
        });
        (worker.handle(), tokio::spawn(worker.readers(self.plan.readers).run_forever()))
    }

    async fn send(&self, numbers: std::ops::Range<usize>) {
        for number in numbers {
            self.observed.lock().unwrap().sent.push(Instant::now());
            let values = [(self.plan.orders[number].dialog as i32).into(), (number as i32).into()];
            self.observer.execute(SEND, &values).await.unwrap();
        }
    }

    /// The numbers of the orders whose replies or dead letters are in this place, in order.
    async fn numbers_in(&self, place: &str, order: &str) -> Vec<usize> {
        let sql =
            format!("SELECT CAST(CAST(message_body AS varchar(9)) AS int) FROM {place} ORDER BY {order}");
        let rows = self.observer.execute(&sql, &[]).await.unwrap().into_rows();
        rows.iter().map(|row| row.get::<i32>(0).unwrap() as usize).collect()
    }

    async fn violations(&self, hints: &str) -> Vec<String> {
        let handled = self.numbers_in(&format!("dbo.Web {hints}"), "queuing_order").await;
        let dead = self.numbers_in(&format!("ssbroker.dead_letters {hints}"), "id").await;
        let (plan, observed, mut found) = (&self.plan, self.observed.lock().unwrap(), Vec::new());
        let good_dead: Vec<_> = dead.iter().filter(|number| plan.is_good(**number)).collect();
        let has_plain_outage = matches!(plan.event, Event::Outage { asks_to_wait: false, .. });
        if good_dead.len() > usize::from(has_plain_outage) * BEFORE_A_PAUSE * plan.replicas {
            found.push(format!("the good orders {good_dead:?} are dead letters"));
        }
        for number in (0..plan.orders.len()).filter(|number| !dead.contains(number)) {
            let successes = observed.successes.get(&number).map_or(&[][..], Vec::as_slice);
            let commits = handled.iter().filter(|each| **each == number).count();
            if commits > 1 || (commits == 0 && plan.must_finish(number)) {
                found.push(format!("order {number} was committed {commits} times"));
            }
            if successes.len() > 1 && plan.event != Event::LostConnections {
                found.push(format!("the handler of order {number} succeeded {} times", successes.len()));
            }
            let since = observed.recovery.into_iter().fold(observed.sent[number], Instant::max);
            let waited = successes.last().map(|at| at.saturating_duration_since(since));
            if let Some(waited) = waited.filter(|waited| *waited > PROMPTLY && plan.is_unhindered(number)) {
                found.push(format!("order {number} waited for {waited:?}"));
            }
        }
        let mut latest = BTreeMap::new();
        for number in handled {
            if let Some(later) = latest.insert(plan.orders[number].dialog, number).filter(|it| *it > number) {
                found.push(format!("order {later} overtook order {number}"));
            }
        }
        found
    }
}

async fn stop((handle, running): Replica) -> Option<String> {
    handle.stop();
    running.await.unwrap().err().map(|error| format!("a worker stopped: {error}"))
}

async fn play(seed: u64, server: Embedded) -> Vec<String> {
    let (observer, link) = (server.create_database("Shop").await, Link::to(&server.emulator).await);
    link.delay(1..=3, seed);
    observer.batch(OBJECTS).await.unwrap();
    observer.ensure_tables(&[Table::DeadLetters]).await.unwrap().into_result().unwrap();
    let shop = Arc::new(Shop { plan: Plan::from_seed(seed), observer, observed: Mutex::default() });
    let (plan, mut brokers, mut found) = (&shop.plan, Vec::new(), Vec::new());
    let connection = link.route(&(server.emulator.connection_string("Shop") + ";Encrypt=danger_plaintext"));
    for _ in 0..plan.replicas {
        brokers.push(Broker::connect(&connection).await.unwrap());
    }
    shop.send(0..plan.backlog).await;
    let mut replicas: Vec<_> = brokers.iter().map(|broker| shop.start_replica(broker)).collect();
    let events = async {
        sleep(Duration::from_millis(seed % 97)).await;
        let recovers_in = |seconds| {
            shop.observed.lock().unwrap().recovery = Some(Instant::now() + Duration::from_secs(seconds));
        };
        match plan.event {
            Event::Outage { seconds, .. } => recovers_in(seconds),
            Event::LostConnections => {
                link.cut();
                recovers_in(2);
                sleep(Duration::from_secs(2)).await;
                link.restore();
            }
            Event::GracefulRestarts => {
                for broker in brokers.iter().cycle().take(4) {
                    found.extend(stop(replicas.remove(0)).await);
                    replicas.push(shop.start_replica(broker));
                    sleep(Duration::from_millis(40)).await;
                }
            }
            Event::Nothing | Event::RunOfFailures => {}
        }
    };
    tokio::join!(biased; shop.send(plan.backlog..plan.orders.len()), events);
    let is_done = || async { shop.violations("WITH (NOLOCK)").await.is_empty().then_some(()).ok_or(()) };
    let _ = poll(6 * LONG, is_done).await;
    for replica in replicas {
        found.extend(stop(replica).await);
    }
    found.extend(shop.violations("").await);
    found
}

fn describe(seed: u64) -> String {
    let Plan { replicas, readers, work, event, .. } = Plan::from_seed(seed);
    format!("{replicas} x {readers} readers, {work:?}, {event:?}")
}

/// Plays each seed on virtual time. `play` returns the violations, and `describe` the plan of a seed that has any.
fn simulate(
    seeds: std::ops::Range<u64>,
    play: impl AsyncFn(u64, Embedded) -> Vec<String>,
    describe: fn(u64) -> String,
) {
    let (selection, start) = (Selection::from_environment(seeds), std::time::Instant::now());
    let (mut played, mut failed) = (0, Vec::new());
    while let Some(seed) = selection.seed(played, start.elapsed()) {
        let log = tracing_subscriber::fmt().with_env_filter("info,tiberius=off").with_test_writer();
        let _log =
            matches!(selection, Selection::One(_)).then(|| tracing::subscriber::set_default(log.finish()));
        let violations = on_virtual_time(seed, async |server| play(seed, server).await);
        if !violations.is_empty() {
            println!("seed {seed}, {}: {violations:?}", describe(seed));
            failed.push(seed);
        }
        played += 1;
    }
    println!("{played} seeds in {:.0?}, {} failed", start.elapsed(), failed.len());
    assert!(failed.is_empty(), "repeat one of the seeds {failed:?} with SSBROKER_SIM_SEED");
}

#[test]
fn the_trouble_of_one_message_does_not_spread() {
    simulate(0..3, play, describe);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_spread_no_trouble() {
    simulate(3..15, play, describe);
}

#[test]
#[ignore = "slow"]
fn further_seeds_spread_no_trouble() {
    simulate(15..60, play, describe);
}
