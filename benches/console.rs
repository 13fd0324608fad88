//! Measures the console's page times with many messages, queues or dead letters, and with a tenth as many.
//! `cargo bench --bench console`.
//!
//! The emulator runs in this process, and the console in its own. The exit code is 1 if a target is missed.
#![allow(clippy::print_stdout, reason = "printing the numbers is what this program is for")]

use std::process::{ExitCode, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ssbroker::client::{Broker, Table};
use ssbroker_emulator::Emulator;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::process::Command;

const SAMPLES: usize = 21;
/// A page may take this long, or three times as long as with a tenth of the load. The list of dead letters may only
/// take twice as long.
const QUICK: Duration = Duration::from_millis(200);

const OBJECTS: &str = "CREATE QUEUE web; CREATE SERVICE web ON QUEUE web;
    CREATE QUEUE orders; CREATE SERVICE orders ON QUEUE orders ([DEFAULT]);";

const PAGES: [&str; 7] = [
    "/",
    "/findings",
    "/map",
    "/queue?name=%5Bdbo%5D.%5Borders%5D",
    "/dead-letters",
    "/dead-letters?q=nothing",
    "/watches",
];

/// Each load: its name, its size, and a batch that adds 100 items. `{n}` is the number of the batch.
const LOADS: [(&str, usize, &str); 3] = [
    (
        "messages",
        1_000_000,
        "DECLARE @h uniqueidentifier, @i int = 0; BEGIN TRANSACTION;
         BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
         WHILE @i < 100 BEGIN SEND ON CONVERSATION @h ('{\"id\": {n}}'); SET @i += 1; END; COMMIT;",
    ),
    (
        "queues",
        1_000,
        "DECLARE @h uniqueidentifier, @i int = 0, @name nvarchar(20);
         WHILE @i < 100 BEGIN
             SET @name = CONCAT(N'q{n}_', @i);
             EXEC (N'CREATE QUEUE ' + @name + N'; CREATE SERVICE ' + @name + N' ON QUEUE ' + @name + N' ([DEFAULT]);');
             BEGIN DIALOG @h FROM SERVICE web TO SERVICE @name WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h (0x01);
             SET @i += 1;
         END;",
    ),
    (
        "dead letters",
        100_000,
        "WITH digits (d) AS (SELECT d FROM (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)) AS v (d))
         INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
             conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason, message_body)
         SELECT SYSUTCDATETIME(), N'[dbo].[orders]', N'orders', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 3, N'attempts',
             CONCAT(N'order {n} has problem ', CHAR(97 + a.d)), 0x01 FROM digits AS a CROSS JOIN digits AS b;",
    ),
];

#[tokio::main]
async fn main() -> Result<ExitCode> {
    let mut all_met = true;
    for (what, count, batch) in LOADS {
        println!("filling a database with {count} {what}");
        let emulator = Emulator::builder().max_size(4 << 30).start().await?;
        Broker::connect(&emulator.connection_string("master")).await?.batch("CREATE DATABASE shop;").await?;
        let connection = emulator.connection_string("shop");
        let broker = Broker::connect(&connection).await?;
        broker.ensure_tables(&[Table::DeadLetters]).await?.into_result()?;
        broker.batch(OBJECTS).await?;
        let mut times = Vec::new();
        for batches in [0..count / 1_000, count / 1_000..count / 100] {
            for number in batches {
                broker.batch(&batch.replace("{n}", &number.to_string())).await?;
            }
            times.push(page_times(&connection).await?);
        }
        for ((page, tenth), all) in PAGES.iter().zip(&times[0]).zip(&times[1]) {
            let is_met = match *page {
                "/dead-letters" if what == "dead letters" => *all <= *tenth * 2,
                _ => *all < QUICK || *all <= *tenth * 3,
            };
            println!(
                "{} {page}: {all:.1?}; beside a tenth {tenth:.1?}",
                if is_met { "met:   " } else { "MISSED:" }
            );
            all_met &= is_met;
        }
    }
    Ok(if all_met { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Starts a console, and returns the median time of each page.
async fn page_times(connection: &str) -> Result<Vec<Duration>> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ssbroker"));
    command.arg("console").env("SSBROKER_CONNECTION", connection).stdout(Stdio::piped()).kill_on_drop(true);
    let mut console = command.spawn()?;
    let mut lines = BufReader::new(console.stdout.take().context("no output")?).lines();
    let line = lines.next_line().await?.context("the console has exited")?;
    let address = line.strip_prefix("listening on http://").and_then(|address| address.split_once('/'));
    let (host, query) = address.context("no address")?;
    let signed_in = get(host, &format!("/{query}"), "").await?;
    let cookie = signed_in
        .split_once("set-cookie: ")
        .and_then(|(_, rest)| rest.split(';').next())
        .context("no cookie")?;
    let mut medians = Vec::new();
    for page in PAGES {
        let mut times = Vec::new();
        for _ in 0..SAMPLES {
            let started = Instant::now();
            let response = get(host, page, cookie).await?;
            times.push(started.elapsed());
            ensure!(
                response.starts_with("HTTP/1.0 200") && !response.contains("Not available"),
                "{page}: {response}"
            );
        }
        times.sort();
        medians.push(times[SAMPLES / 2]);
    }
    Ok(medians)
}

async fn get(host: &str, path: &str, cookie: &str) -> Result<String> {
    let mut stream = TcpStream::connect(host).await?;
    stream
        .write_all(format!("GET {path} HTTP/1.0\r\nHost: {host}\r\nCookie: {cookie}\r\n\r\n").as_bytes())
        .await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;
    Ok(response)
}
