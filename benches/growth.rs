//! How the emulator's processor time grows with ten times the messages: `cargo bench --bench growth`.
//!
//! Messages for later are measured twice: while they are stored, and while the pump delivers them. The benchmark fails
//! if anything takes more than 15 times as long. A word as argument selects cases by their title.
#![allow(clippy::print_stdout, reason = "printing the numbers is what this program is for")]

#[path = "support/in_process.rs"]
mod in_process;

use std::path::Path;
use std::time::Duration;

use cpu_time::ProcessTime;
use in_process::{OWN_SCRIPTS, Outcome, ROUND_TRIP, Server, in_one_transaction};
use ssbroker::Broker;
use tokio::time::{sleep, timeout};

const MAX_GROWTH: f64 = 15.0;
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(120);

/// How a case sends. The T-SQL has the message's number in `@n`.
#[derive(Clone, Copy)]
enum Calls {
    Separate(&'static str),
    OneTransaction(&'static str),
}

const CASES: [(&str, u32, Calls); 5] = [
    (
        "delayed messages of ssbroker.send",
        10_000,
        Calls::Separate("EXEC ssbroker.send N'//mail/client', N'//mail/service', N'x', @after_seconds = 30"),
    ),
    (
        "delayed messages in the library's table",
        10_000,
        Calls::Separate(
            "INSERT INTO ssbroker.delayed_messages (due, from_service_name, to_service_name, message_type_name, message_body)
            VALUES ('2026-01-01T00:01:00', N'//mail/client', N'//mail/service', N'DEFAULT', 0x01)",
        ),
    ),
    (
        "due schedules",
        2_000,
        Calls::Separate("EXEC ssbroker.schedule N'//mail/client', N'//mail/service', @n, N'x', @cron = N'1 0 * * *'"),
    ),
    (
        "keyed sends in one transaction",
        2_500,
        Calls::OneTransaction("EXEC ssbroker.send N'//mail/client', N'//mail/service', N'x', @key = @n"),
    ),
    (
        "SENDs that each read the endpoint, in one transaction",
        2_500,
        Calls::OneTransaction(
            "DECLARE @dialog uniqueidentifier, @state char(2);
            IF @n = 1 BEGIN DIALOG @dialog FROM SERVICE [//mail/client] TO SERVICE '//mail/service' WITH ENCRYPTION = OFF;
            SEND ON CONVERSATION @dialog (0x01);
            SELECT @state = state FROM sys.conversation_endpoints WHERE conversation_handle = @dialog",
        ),
    ),
];

#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn main() -> Outcome {
    let only = std::env::args().skip(1).find(|word| !word.starts_with("--")).unwrap_or_default();
    let mut is_linear = true;

    println!("| Case | A tenth, s | All, s | Ratio |\n|---|--:|--:|--:|");
    for (title, size, calls) in CASES.into_iter().filter(|(title, ..)| title.contains(&only)) {
        let (tenth, all) =
            (processor_seconds(size / 10, calls).await?, processor_seconds(size, calls).await?);
        for ((phase, tenth), (_, all)) in tenth.into_iter().zip(all) {
            println!("| {size} {title}: {phase} | {tenth:.2} | {all:.2} | {:.1} |", all / tenth);
            is_linear &= all / tenth <= MAX_GROWTH;
        }
    }
    if is_linear { Ok(()) } else { Err(format!("a case grew more than {MAX_GROWTH} times").into()) }
}

/// Runs a case, and returns the name and the time of each phase.
async fn processor_seconds(size: u32, calls: Calls) -> Outcome<Vec<(&'static str, f64)>> {
    let server = Server::start(Path::new(OWN_SCRIPTS)).await?;
    let caller = server.connect("caller").await?;
    caller.batch("EXEC ssbroker.set_target N'//mail/service', N'shared';").await?;

    let started = ProcessTime::try_now()?;
    match calls {
        Calls::Separate(sql) => {
            for number in 1..=size {
                caller.batch(&format!("DECLARE @n int = {number}; {sql};")).await?;
                sleep(ROUND_TRIP).await;
            }
        }
        Calls::OneTransaction(sql) => drop(caller.batch(&in_one_transaction(size, sql)).await?),
    }
    let storing = started.try_elapsed()?.as_secs_f64();
    timeout(DELIVERY_TIMEOUT, await_delivery(&caller, size))
        .await
        .map_err(|_| format!("the queue never had {size} messages"))??;
    let total = started.try_elapsed()?.as_secs_f64();
    server.emulator.shutdown().await;

    Ok(match calls {
        Calls::Separate(_) => vec![("storing", storing), ("delivering", total - storing)],
        Calls::OneTransaction(_) => vec![("sending and delivering", total)],
    })
}

async fn await_delivery(caller: &Broker, size: u32) -> Outcome {
    let query = format!("SELECT 1 FROM mail_queue HAVING COUNT(*) = {size};");
    while caller.batch(&query).await?.first_row().is_none() {
        sleep(Duration::from_secs(1)).await;
    }
    Ok(())
}
