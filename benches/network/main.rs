//! What ordinary code costs when each request takes a network round trip.
//!
//! `cargo bench --bench network` prints the tables of `docs/operations/performance.md`. Every client talks to the
//! emulator through a proxy that delays each request. The library runs with default settings. mssql-python and
//! tedious do the same work with the same guarantee: in the plain way, batched by hand, or committing each message by
//! itself. A peer gets as many connections as the library has held at its peak, including idle ones.
//! In the row `deferred-readers` it gets one for each of the library's readers.
//!
//! Arguments select a part: delays in milliseconds, names of workloads, and `--no-peers`. For example:
//! `cargo bench --bench network -- 2 send request`. `--peer-connections=N` gives the peers that many instead.
#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "printing the numbers is what this program is for"
)]

#[path = "../support/connections.rs"]
mod connections;
mod own;
mod proxy;
#[path = "../support/mod.rs"]
mod support;

use std::time::Duration;

use connections::with_peak;
use own::{SHARED_DIALOGS, Work};
use proxy::Proxy;
use support::{Outcome, Peer, Server, measured};

const DELAYS: [f64; 4] = [0.0, 0.5, 2.0, 20.0];
const STYLES: [&str; 3] = ["plain", "batched", "each"];
/// Every figure is the median of this many runs.
const ROUNDS: usize = 3;
/// A run ends after this time, or when its backlog is used up.
const RUN_TIME: Duration = Duration::from_secs(1);

#[tokio::main]
async fn main() -> Outcome {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let is_named = |name: &str| arguments.iter().any(|argument| argument == name);
    let delays = or_all(arguments.iter().filter_map(|argument| argument.parse().ok()).collect(), &DELAYS);
    let works = or_all(Work::ALL.into_iter().filter(|work| is_named(work.name())).collect(), &Work::ALL);
    let peers = match is_named("--no-peers") {
        true => Vec::new(),
        false => Peer::install("benches/network", &["mssql-python"]),
    };
    let connections = arguments.iter().find_map(|argument| argument.strip_prefix("--peer-connections="));
    let connections: Option<u32> = connections.map(str::parse).transpose()?;
    let names: String =
        peers.iter().map(|peer| format!(" {}, {} |", peer.name, STYLES.join(" | "))).collect();
    for delay in delays {
        println!(
            "\n| {delay} ms for each request | requests per message | connections | per second | connections of each peer |{names} share of the best peer |"
        );
        println!("|---|{}", "---:|".repeat(5 + STYLES.len() * peers.len()));
        for work in &works {
            row(*work, Duration::from_secs_f64(delay / 1e3), &peers, connections).await?;
        }
    }
    Ok(())
}

fn or_all<T: Clone>(chosen: Vec<T>, all: &[T]) -> Vec<T> {
    if chosen.is_empty() { all.to_vec() } else { chosen }
}

async fn row(work: Work, delay: Duration, peers: &[Peer], connections: Option<u32>) -> Outcome {
    let mut rounds = Vec::new();
    for _ in 0..ROUNDS {
        rounds.push(round(work, delay, peers, connections).await?);
    }
    let median = |column: usize| {
        let mut numbers: Vec<f64> = rounds.iter().map(|round| round[column]).collect();
        numbers.sort_by(f64::total_cmp);
        numbers[ROUNDS / 2]
    };
    let cell = |number: f64| if number.is_nan() { " - |".to_owned() } else { format!(" {number:.0} |") };
    let others: String = (1..rounds[0].len()).map(median).map(cell).collect();
    let best = (4..rounds[0].len()).map(median).fold(f64::NAN, f64::max);
    let share = if best.is_nan() { "-".to_owned() } else { format!("{:.2}", median(2) / best) };
    println!("| {} | {:.3} |{others} {share} |", work.description(), median(0));
    Ok(())
}

/// The cells of one row. The clients take turns, and each gets a new emulator.
async fn round(work: Work, delay: Duration, peers: &[Peer], connections: Option<u32>) -> Outcome<Vec<f64>> {
    let (own, held) = {
        let server = Server::emulator()?;
        let _responder = work.prepare(&server.address, SHARED_DIALOGS).await?;
        with_peak(&server.address, work.run(&Proxy::start(&server.address, delay)?)).await?
    };
    let connections = connections.unwrap_or(work.connections_of_peers(held));
    let mut cells = vec![own.requests_per_message, held.into(), own.per_second, connections.into()];
    for (peer, style) in peers.iter().flat_map(|peer| STYLES.map(|style| (peer, style))) {
        if !work.compares_with(style) {
            cells.push(f64::NAN);
            continue;
        }
        let server = Server::emulator()?;
        let _responder = work.prepare(&server.address, connections).await?;
        let (proxy, mut command) = (Proxy::start(&server.address, delay)?, peer.command());
        command.args([&proxy.connection_string, work.of_peers().name(), style, &connections.to_string()]);
        command.arg(RUN_TIME.as_secs_f64().to_string());
        cells.extend(tokio::task::block_in_place(|| measured(&mut command))?);
    }
    Ok(cells)
}
