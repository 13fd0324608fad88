//! What a large table, a large queue or a history costs a consumer of jobs, on the emulator: `cargo bench --bench jobs`.
//!
//! The emulator and the worker are processes of their own, so the memory is the worker's alone.
#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "printing the numbers is what this program is for"
)]

#[path = "support/connections.rs"]
mod connections;
#[expect(dead_code, reason = "this benchmark has no peers")]
#[path = "support/mod.rs"]
mod support;

use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use connections::{connect_uncounted, with_peak};
use ssbroker::client::setup::Table;
use ssbroker::{Broker, Delivery, HandlerResult};
use support::{Outcome, Server, measured};

const ROUNDS: usize = 3;
/// The jobs that are timed in each run.
const TIMED: u32 = 50_000;
const BODY: [u8; 100] = [7; 100];
/// Holds the connection string in the process of the worker.
const WORKER: &str = "SSBROKER_BENCH_WORKER";

const OBJECTS: &str = "CREATE QUEUE bi; CREATE QUEUE bt; CREATE SERVICE [//b/i] ON QUEUE bi;
    CREATE SERVICE [//b/t] ON QUEUE bt ([DEFAULT]);";
const ADD_WAITING: &str = "WHILE @P1 > 0 BEGIN
    INSERT INTO ssbroker.work_items (queue_name, stored, due, attempts, last_reason, lost_leases, conversation_group_id,
        conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, validation,
        priority)
    VALUES (N'[dbo].[bt]', SYSUTCDATETIME(), DATEADD(hour, 1, SYSUTCDATETIME()), 1, N'failed', 0, NEWID(), NEWID(), 0,
        N'//b/t', N'DEFAULT', N'DEFAULT', N'N', 5);
    SET @P1 -= 1; END";

#[tokio::main]
async fn main() -> Outcome {
    if let Ok(connection) = std::env::var(WORKER) {
        return work(&connection).await;
    }
    println!(
        "| backlog | jobs that wait for a retry | history, s | empty jobs a second | peak memory, MiB | connections |\n|---:|---:|---:|---:|---:|---:|"
    );
    for (backlog, waiting, keep) in
        [(100_000, 0, 0), (100_000, 0, 86_400), (100_000, 100_000, 0), (1_000_000, 0, 0)]
    {
        let mut rounds = Vec::new();
        for round in 1..=ROUNDS {
            eprintln!("round {round} of {ROUNDS}");
            rounds.push(run(backlog, waiting, keep).await?);
        }
        let median = |column: usize| {
            let mut numbers: Vec<f64> = rounds.iter().map(|round| round[column]).collect();
            numbers.sort_by(f64::total_cmp);
            numbers[ROUNDS / 2]
        };
        println!(
            "| {backlog} | {waiting} | {keep} | {:.0} | {:.1} | {:.0} |",
            median(0),
            median(1),
            median(2)
        );
    }
    Ok(())
}

/// Fills a new emulator, and returns the numbers that a worker prints, followed by the peak of its connections.
async fn run(backlog: u32, waiting: i32, keep: i32) -> Outcome<Vec<f64>> {
    let server = Server::emulator()?;
    let broker = connect_uncounted(&server.address).await?;
    broker.batch(OBJECTS).await?;
    broker.ensure_tables(&[Table::WorkItems, Table::DeadLetters]).await?.into_result()?;
    broker.execute(ADD_WAITING, &[waiting.into()]).await?;
    broker.execute("EXEC ssbroker.set_jobs N'bt', @keep_seconds = @P1", &[keep.into()]).await?;
    broker.share_dialogs("//b/t");
    let sender = broker.sender("//b/i", "//b/t");
    for _ in 0..backlog / 100 {
        let outcomes = sender.send_all([("DEFAULT", &BODY); 100]).await?;
        outcomes.into_iter().try_for_each(|outcome| outcome.into_result())?;
    }
    let mut worker = Command::new(std::env::current_exe()?);
    worker.env(WORKER, &server.address);
    let worker = async {
        let numbers = tokio::task::spawn_blocking(move || measured(&mut worker).map_err(|it| it.to_string()));
        Ok(numbers.await??)
    };
    let (mut numbers, connections) = with_peak(&server.address, worker).await?;
    numbers.push(connections.into());
    Ok(numbers)
}

/// Prints the jobs a second, and the peak resident memory in MiB, which Linux reports.
async fn work(connection: &str) -> Outcome {
    let (broker, done) = (Broker::connect(connection).await?, Arc::new(AtomicU32::new(0)));
    let counter = Arc::clone(&done);
    let worker = broker.worker("dbo.bt", move |_: Delivery| {
        counter.fetch_add(1, Ordering::Relaxed);
        async { HandlerResult::Ok(()) }
    });
    let is_done = async {
        while done.load(Ordering::Relaxed) < TIMED {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    let started = Instant::now();
    worker.jobs(16).run_until(is_done).await?;
    let rate = f64::from(done.load(Ordering::Relaxed)) / started.elapsed().as_secs_f64();
    let status = std::fs::read_to_string("/proc/self/status")?;
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB"));
    println!("{rate} {}", peak.ok_or("the peak memory is unknown")?.parse::<f64>()? / 1024.0);
    Ok(())
}
