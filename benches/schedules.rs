//! What schedules cost on the emulator: `cargo bench --bench schedules`. It fails if a result misses its limit.
//!
//! A number as argument replaces the 100,000 waiting names.
#![allow(clippy::print_stdout, reason = "printing the numbers is what this program is for")]

use std::error::Error;
use std::time::{Duration, Instant};

use ssbroker::client::{Broker, Receiver, Table};
use ssbroker_emulator::{Clock, Emulator, EmulatorBuilder, Fault, Trigger};

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

const ROUNDS: usize = 300;
const DUE_TOGETHER: usize = 1_000;
const OBJECTS: &str = "CREATE QUEUE Web; CREATE SERVICE web ON QUEUE Web;
    CREATE QUEUE Runs; CREATE SERVICE runs ON QUEUE Runs ([DEFAULT]);
    CREATE QUEUE Inbox; CREATE SERVICE inbox ON QUEUE Inbox ([DEFAULT]);";
const KEYED: &str = "EXEC ssbroker.send N'web', N'inbox', N'x', @key = N'k';";
const DUE_NOW: &str = "EXEC ssbroker.schedule N'web', N'inbox', N'now', N'x', @after_seconds = 0;";
const MOVE_AND_CANCEL: &str = "EXEC ssbroker.schedule N'web', N'inbox', N'one', N'x', @after_seconds = 60;
    EXEC ssbroker.schedule N'web', N'inbox', N'one', N'y', @after_seconds = 90; EXEC ssbroker.unschedule N'web', N'one';";

#[tokio::main]
async fn main() -> Outcome {
    let names = std::env::args().find_map(|word| word.parse().ok()).unwrap_or(100_000);
    let results = [idle_pump().await?, due_together().await?, waiting_names(names).await?];
    if results.contains(&false) { Err("a result has missed its limit".into()) } else { Ok(()) }
}

/// A call and the pump, with and without many names. The two databases take turns.
async fn waiting_names(names: usize) -> Outcome<bool> {
    let mut shops = [Shop::open(Emulator::builder()).await?, Shop::open(Emulator::builder()).await?];
    shops[1].add(names, "@after_seconds = 86400").await?;
    let mut is_met = true;
    for (what, sql, arrives) in [
        ("adding, moving and cancelling a name", MOVE_AND_CANCEL, false),
        ("from a call to the consumer, for a schedule that is due", DUE_NOW, true),
        ("from a call to the consumer, for a keyed message", KEYED, true),
    ] {
        let mut durations = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            for (shop, durations) in shops.iter_mut().zip(&mut durations) {
                durations.push(shop.time(sql, arrives).await?);
            }
        }
        let [alone, beside] = durations.map(median);
        let ratio = beside.as_secs_f64() / alone.as_secs_f64();
        println!(
            "{what}, median of {ROUNDS}: {alone:.2?} alone, {beside:.2?} beside {names} names, ratio {ratio:.2}"
        );
        is_met &= ratio <= 2.0;
    }
    Ok(is_met)
}

/// Recurring schedules for the same minute, while a producer sends keyed messages. The second time they have dialogs.
async fn due_together() -> Outcome<bool> {
    const AFTER_MINUTE: &str =
        "SELECT DATEPART(second, SYSUTCDATETIME()) * 1000 + DATEPART(millisecond, SYSUTCDATETIME());";
    let mut shop = Shop::open(Emulator::builder()).await?;
    let mut runs = shop.broker.receive("Runs").open().await?;
    shop.add(DUE_TOGETHER, "@cron = N'* * * * *', @time_zone = N'W. Europe Standard Time'").await?;
    let mut is_met = true;
    for round in ["first", "second"] {
        while let Some(batch) = runs.next_within(Duration::from_millis(100)).await? {
            batch.commit().await?;
        }
        tokio::time::sleep(Duration::from_millis(60_000 - u64::try_from(shop.number(AFTER_MINUTE).await?)?))
            .await;
        let (due, mut keyed) = (Instant::now(), Vec::new());
        while usize::try_from(shop.number("SELECT COUNT(*) FROM Runs WITH (NOLOCK);").await?)? < DUE_TOGETHER
        {
            keyed.push(shop.time(KEYED, true).await?);
        }
        let (elapsed, slowest) = (due.elapsed(), keyed.iter().max().copied().unwrap_or_default());
        println!("the {round} run of {DUE_TOGETHER} schedules was sent within {elapsed:.2?}");
        println!("    meanwhile {} keyed messages arrived, the slowest after {slowest:.2?}", keyed.len());
        is_met &= elapsed <= Duration::from_secs(10) && keyed.len() > 1;
    }
    Ok(is_met)
}

/// The passes of a pump in ten idle minutes of virtual time: without the objects of schedules, and with a waiting one.
async fn idle_pump() -> Outcome<bool> {
    let mut counts = Vec::new();
    for has_schedule in [false, true] {
        let (clock, manual) = Clock::manual(Clock::real().now());
        let shop = Shop::open(Emulator::builder().clock(clock)).await?;
        match has_schedule {
            true => shop.add(1, "@cron = N'0 0 29 2 *'").await?,
            false => drop(
                shop.broker
                    .batch("DROP PROCEDURE ssbroker_internal.run_schedules; EXEC ssbroker.wake_pump;")
                    .await?,
            ),
        }
        let receive = Trigger::statement().containing("WAITFOR (RECEIVE message_type_name FROM").always();
        let passes = shop.emulator.faults().plan(receive, Fault::Delay(Duration::ZERO));
        for _ in 0..600 {
            manual.advance(Duration::from_secs(1));
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        counts.push(passes.struck());
    }
    println!("an idle pump's passes in ten minutes: {} without schedules, {} with one", counts[0], counts[1]);
    // The clock moves while the pump works, which shifts a pass now and then.
    Ok(counts[0] > 0 && counts[1] <= counts[0] + counts[0] / 10)
}

struct Shop {
    emulator: Emulator,
    broker: Broker,
    inbox: Receiver,
}

impl Shop {
    async fn open(builder: EmulatorBuilder) -> Outcome<Self> {
        let emulator = builder.start().await?;
        Broker::connect(&emulator.connection_string("master")).await?.batch("CREATE DATABASE Shop").await?;
        let broker =
            Broker::connect(&format!("{};Command Timeout=0", emulator.connection_string("Shop"))).await?;
        broker.batch(OBJECTS).await?;
        broker
            .ensure_tables(&[Table::WorkItems, Table::Retries, Table::SendProcedure])
            .await?
            .into_result()?;
        broker
            .batch(
                "EXEC ssbroker.set_target N'inbox', N'shared'; EXEC ssbroker.set_target N'runs', N'shared';",
            )
            .await?;
        Ok(Self { inbox: broker.receive("Inbox").open().await?, emulator, broker })
    }

    async fn add(&self, names: usize, when: &str) -> Outcome {
        let calls = format!(
            "DECLARE @n int = 0; WHILE @n < {names} BEGIN SET @n += 1; EXEC ssbroker.schedule N'web', N'runs', @n, N'x', {when}; END;"
        );
        Ok(self.broker.batch(&calls).await.map(drop)?)
    }

    async fn number(&self, sql: &str) -> Outcome<i32> {
        Ok(self.broker.batch(sql).await?.first_row().ok_or("the query returned no row")?.get(0)?)
    }

    /// How long a call takes, or how long its message takes to arrive.
    async fn time(&mut self, sql: &str, arrives: bool) -> Outcome<Duration> {
        let started = Instant::now();
        self.broker.batch(sql).await?;
        if arrives {
            self.inbox
                .next_within(Duration::from_secs(60))
                .await?
                .ok_or("no message arrived")?
                .commit()
                .await?;
        }
        let elapsed = started.elapsed();
        // The pump returns to its wait.
        tokio::time::sleep(Duration::from_millis(5)).await;
        Ok(elapsed)
    }
}

fn median(mut durations: Vec<Duration>) -> Duration {
    durations.sort_unstable();
    durations[durations.len() / 2]
}
