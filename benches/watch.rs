//! What a watch with a trigger costs and how fast it delivers, on the emulator: `cargo bench --bench watch`.
//!
//! An argument replaces the 10,000 rows of the smaller update. The larger one has ten times as many.
#![allow(clippy::print_stdout, reason = "printing the numbers is what this program is for")]

use std::error::Error;
use std::process::Stdio;
use std::time::{Duration, Instant};

use ssbroker::client::{Broker, Receiver};
use ssbroker_emulator::Emulator;
use tokio::process::Command;

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

const ROUNDS: usize = 5;
const SINGLE_UPDATES: usize = 500;
const UPDATE_ONE: &str = "UPDATE dbo.Orders SET total += 1 WHERE id = 1";
const UPDATE_ALL: &str = "UPDATE dbo.Orders SET total += 1";

#[tokio::main]
async fn main() -> Outcome {
    let rows = std::env::args().find_map(|word| word.parse().ok()).unwrap_or(10_000);
    let shop = Shop::open(1).await?;
    let unwatched = shop.single_updates(None).await?.0;
    let (watched, latency) = shop.single_updates(Some(shop.watch().await?)).await?;
    println!(
        "one row, median of {SINGLE_UPDATES}: the writer needs {unwatched:.2?} without and {watched:.2?} with the watch"
    );
    println!("    from commit to consumer: {latency:.2?}");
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

    async fn watch(&self) -> Outcome<Receiver> {
        let mut command = Command::new(env!("CARGO_BIN_EXE_ssbroker"));
        command.args(["watch", "add", "dbo.Orders", "--capture", "trigger", "--yes"]).stdin(Stdio::null());
        let output =
            command.env("SSBROKER_CONNECTION", self.emulator.connection_string("Shop")).output().await?;
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into());
        }
        Ok(self.broker.receive("ssbroker_watch.Orders").max_messages(1000).open().await?)
    }

    /// The medians of the time until the writer has its response, and of the time from then until the consumer has the event.
    async fn single_updates(&self, mut receiver: Option<Receiver>) -> Outcome<(Duration, Duration)> {
        let (mut writes, mut latencies) = (Vec::new(), Vec::new());
        for _ in 0..SINGLE_UPDATES {
            let started = Instant::now();
            let write = async { self.broker.execute(UPDATE_ONE, &[]).await.map(|_| Instant::now()) };
            let consume = async {
                match &mut receiver {
                    Some(receiver) => receive(receiver, 1).await,
                    None => Ok(started),
                }
            };
            let (committed, received) = tokio::join!(write, consume);
            let committed = committed?;
            writes.push(committed - started);
            latencies.push(received?.saturating_duration_since(committed));
            // The pump returns to its wait, as it would between the changes of a quiet table.
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        Ok((median(writes), median(latencies)))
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

/// Receives this many events. Returns when the last one arrived.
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
