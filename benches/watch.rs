//! What a watch with a trigger costs and how fast it delivers, on the emulator: `cargo bench --bench watch`.
//!
//! A number as argument replaces the 10,000 rows of the smaller update. The larger one has ten times as many, and a hundred
//! times as many events are held. `SSBROKER_COMPARE` names another version of the program, whose trigger is measured too.
#![allow(clippy::print_stdout, reason = "printing the numbers is what this program is for")]

use std::error::Error;
use std::process::Stdio;
use std::time::{Duration, Instant};

use ssbroker::client::{Broker, Receiver};
use ssbroker_emulator::Emulator;
use tokio::process::Command;

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

const PROGRAM: &str = env!("CARGO_BIN_EXE_ssbroker");
const ROUNDS: usize = 5;
const SINGLE_UPDATES: usize = 500;
const UPDATE_ONE: &str = "UPDATE dbo.Orders SET total += 1 WHERE id = 1";
const UPDATE_ALL: &str = "UPDATE dbo.Orders SET total += 1";
const NOT_YET_HELD: &str = "SELECT TOP (1) 1 FROM ssbroker_internal.outgoing WITH (NOLOCK) WHERE hold_id = 0";
const KILL_PUMP: &str =
    "DECLARE @kill nvarchar(20) = (SELECT TOP (1) CONCAT(N'KILL ', spid) FROM sys.dm_broker_activated_tasks);
    IF @kill IS NOT NULL EXEC (@kill);";

#[tokio::main]
async fn main() -> Outcome {
    let rows = std::env::args().find_map(|word| word.parse().ok()).unwrap_or(10_000);
    writers(rows).await?;
    held_events(100 * rows).await?;
    let (mut smaller, mut larger) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        smaller.push(Shop::open(rows).await?.update_all().await?);
        larger.push(Shop::open(10 * rows).await?.update_all().await?);
    }
    let (smaller, larger) = (median(smaller), median(larger));
    let ratio = larger.as_secs_f64() / smaller.as_secs_f64();
    println!(
        "medians of {ROUNDS}: {smaller:.2?} and {larger:.2?}, so ten times the rows take {ratio:.1} times as long"
    );
    Ok(())
}

/// What writes cost. The variants take turns, and the pump is stopped so that it does not compete with the writer.
async fn writers(rows: usize) -> Outcome {
    let compared = std::env::var("SSBROKER_COMPARE").ok();
    let mut variants = vec![("no watch", None, 0), ("a watch", Some(PROGRAM), 0)];
    variants.extend([("one subscriber", Some(PROGRAM), 1), ("three subscribers", Some(PROGRAM), 3)]);
    variants.extend(compared.as_deref().map(|program| ("SSBROKER_COMPARE", Some(program), 0)));
    let mut shops = Vec::new();
    for (_, program, subscribers) in &variants {
        let shop = Shop::open(rows).await?;
        if let Some(program) = program {
            shop.run(program, &["watch", "add", "dbo.Orders", "--capture", "trigger", "--yes"]).await?;
            for subscriber in 0..*subscribers {
                shop.run(program, &["watch", "subscribe", "Orders", &subscriber.to_string(), "--yes"])
                    .await?;
            }
            shop.broker
                .batch(
                    "ALTER QUEUE ssbroker_internal.pump_queue WITH STATUS = ON, ACTIVATION (STATUS = OFF),
                     POISON_MESSAGE_HANDLING (STATUS = OFF)",
                )
                .await?;
            shop.broker.batch(KILL_PUMP).await?;
        }
        shops.push(shop);
    }
    let insert = "INSERT INTO dbo.Orders VALUES (0, N'new', 0); DELETE FROM dbo.Orders WHERE id = 0";
    for (what, statement, times) in [
        ("one row", UPDATE_ONE, SINGLE_UPDATES),
        ("an insert and a delete", insert, SINGLE_UPDATES),
        ("all rows", UPDATE_ALL, ROUNDS),
    ] {
        let mut durations = vec![Vec::new(); shops.len()];
        for _ in 0..times {
            for (shop, durations) in shops.iter().zip(&mut durations) {
                let started = Instant::now();
                shop.broker.execute(statement, &[]).await?;
                durations.push(started.elapsed());
            }
        }
        println!("the writer of {what}, median of {times}:");
        for ((name, ..), durations) in variants.iter().zip(durations) {
            println!("    {name}: {:.2?}", median(durations));
        }
    }
    Ok(())
}

/// The delay of a healthy watch, alone and beside the events of a watch whose queue is disabled.
async fn held_events(events: usize) -> Outcome {
    let shop = Shop::open(1).await?;
    let mut receiver = shop.watch().await?;
    shop.broker.batch("CREATE TABLE dbo.Stuck (id int PRIMARY KEY)").await?;
    shop.run(PROGRAM, &["watch", "add", "dbo.Stuck", "--capture", "trigger", "--yes"]).await?;
    shop.broker.batch("EXEC ssbroker.set_target N'//ssbroker/watch/Stuck', N'shared'").await?;
    let alone = shop.delay(&mut receiver).await?;
    shop.broker.batch("ALTER QUEUE ssbroker_watch.Stuck WITH STATUS = OFF").await?;
    for first in (0..events).step_by(50_000) {
        let last = events.min(first + 50_000) - 1;
        shop.broker
            .batch(&format!("INSERT INTO dbo.Stuck SELECT value FROM GENERATE_SERIES({first}, {last})"))
            .await?;
        while shop.broker.batch(NOT_YET_HELD).await?.first_row().is_some() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        println!("{} of {events} events are held", last + 1);
    }
    let beside = shop.delay(&mut receiver).await?;
    let ratio = beside.as_secs_f64() / alone.as_secs_f64();
    println!("from commit to consumer, median of {SINGLE_UPDATES}: {alone:.2?} alone");
    println!("    beside {events} held events: {beside:.2?}, which is {ratio:.2} times as long");
    Ok(())
}

struct Shop {
    emulator: Emulator,
    broker: Broker,
    rows: usize,
}

impl Shop {
    async fn open(rows: usize) -> Outcome<Self> {
        let emulator = Emulator::start().await?;
        Broker::connect(&emulator.connection_string("master")).await?.batch("CREATE DATABASE Shop").await?;
        let broker =
            Broker::connect(&format!("{};Command Timeout=0", emulator.connection_string("Shop"))).await?;
        broker
            .batch(&format!(
                "CREATE TABLE dbo.Orders (id int PRIMARY KEY, customer nvarchar(50) NOT NULL, total decimal(18, 2) NOT NULL);
                 INSERT INTO dbo.Orders SELECT value, CONCAT(N'customer ', value), 0 FROM GENERATE_SERIES(1, {rows});"
            ))
            .await?;
        Ok(Self { emulator, broker, rows })
    }

    async fn run(&self, program: &str, arguments: &[&str]) -> Outcome {
        let mut command = Command::new(program);
        command.args(arguments).stdin(Stdio::null());
        let output =
            command.env("SSBROKER_CONNECTION", self.emulator.connection_string("Shop")).output().await?;
        if output.status.success() { Ok(()) } else { Err(String::from_utf8_lossy(&output.stderr).into()) }
    }

    async fn watch(&self) -> Outcome<Receiver> {
        self.run(PROGRAM, &["watch", "add", "dbo.Orders", "--capture", "trigger", "--yes"]).await?;
        self.broker.batch("EXEC ssbroker.set_target N'//ssbroker/watch/Orders', N'shared'").await?;
        Ok(self.broker.receive("ssbroker_watch.Orders").max_messages(1000).open().await?)
    }

    /// The median time from the writer's response until the consumer has the event.
    async fn delay(&self, receiver: &mut Receiver) -> Outcome<Duration> {
        let mut delays = Vec::new();
        for _ in 0..SINGLE_UPDATES {
            let write = async { self.broker.execute(UPDATE_ONE, &[]).await.map(|_| Instant::now()) };
            let (committed, received) = tokio::join!(write, receive(receiver, 1));
            delays.push(received?.saturating_duration_since(committed?));
            // The pump returns to its wait, as it would between the changes of a quiet table.
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        Ok(median(delays))
    }

    /// The time from the start of an update of all rows until the consumer has every event.
    async fn update_all(&self) -> Outcome<Duration> {
        let started = Instant::now();
        self.broker.execute(UPDATE_ALL, &[]).await?;
        let unwatched = started.elapsed();
        let mut receiver = self.watch().await?;
        let started = Instant::now();
        self.broker.execute(UPDATE_ALL, &[]).await?;
        let watched = started.elapsed();
        let delivered = receive(&mut receiver, self.rows).await? - started;
        println!(
            "{} rows: the writer needs {unwatched:.2?} without and {watched:.2?} with the watch",
            self.rows
        );
        println!("    from the start of the update to the last event: {delivered:.2?}");
        Ok(delivered)
    }
}

/// Receives `count` events. Returns the time at which the last one arrived.
async fn receive(receiver: &mut Receiver, mut count: usize) -> Outcome<Instant> {
    loop {
        let mut batch = receiver.next().await?;
        let arrived = Instant::now();
        count -= batch.take_messages().len();
        batch.commit().await?;
        if count == 0 {
            return Ok(arrived);
        }
    }
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times[times.len() / 2]
}
