//! Messages per second and CPU time per message, compared with other SQL Server clients.
//!
//! `cargo bench --bench messages` prints the comparison. pymssql, python-tds,
//! mssql-python and tedious do the same work over TCP against the same emulator, and a ping-pong of a thousand bytes
//! over loopback is the baseline. The clients are installed from PyPI and npm into `target`, with pinned versions.
//! Without Python or Node.js their rows are missing.
//!
//! Each measurement runs as a separate process, which can also be run under a profiler. `set-up` takes the connection
//! string of an `ssbroker emulator`. `one`, `send`, `fill`, `drain`, `cycle` and `wake` take that and a number of
//! messages, and `waiting` that and a body size. `pong`, `ping` and `ping-idle` are the baseline, and `pong-async` and
//! `ping-async` the baseline with tokio. Activation is measured by `benches/activation`.
#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "printing the numbers is what this program is for"
)]

mod own;
#[path = "../support/mod.rs"]
mod support;

use std::path::Path;
use std::process::Command;

use support::{Outcome, PROGRAM, Peer, Server, measured};

/// Messages sent one by one, and in requests of a hundred.
const ONE_BY_ONE: usize = 20_000;
const BATCHED: usize = 200_000;
const WOKEN: usize = 500;
/// Every figure is the median of this many rounds.
const ROUNDS: usize = 5;

const PYTHON: [&str; 3] = ["pymssql", "python-tds", "mssql-python"];

fn main() -> Outcome {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|it| it != "--bench").collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        [] => compare(),
        [role, rest @ ..] => own::run(role, rest),
    }
}

/// The numbers that a program has printed.
type Measured = Vec<f64>;

fn compare() -> Outcome {
    let floor = Server::start(Command::new(std::env::current_exe()?).arg("pong"))?;
    let server = broker()?;
    throughput(&server.address, &floor.address)?;
    let [wake, ping] =
        medians(|| Ok([own("wake", &server.address, WOKEN)?, own("ping-idle", &floor.address, WOKEN)?]))?;
    println!(
        "\nSEND to handler, idle: {:.0} us; a ping-pong after the same pause: {:.0} us",
        wake[0], ping[0]
    );
    depth()?;
    for body in [100, 1_000, 10_000] {
        let each = own("waiting", &server.address, body)?[0];
        println!("10,000 waiting sends of {body} bytes take {each} bytes each");
    }
    println!();
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("benches/activation/run.py");
    if !Command::new("python3").arg(script).args([PROGRAM, "--table"]).status().is_ok_and(|it| it.success()) {
        eprintln!("activation cannot be measured: it takes Linux, Python and a C compiler");
    }
    Ok(())
}

/// The clients take turns within each round, so that a slow period of the machine affects all of them.
fn throughput(server: &str, floor: &str) -> Outcome {
    let waiting = Server::start(Command::new(std::env::current_exe()?).arg("pong-async"))?;
    let peers = Peer::install("benches/messages", &PYTHON);
    let rounds =
        (0..ROUNDS).map(|_| round(server, &peers, floor, &waiting.address)).collect::<Outcome<Vec<_>>>()?;
    println!(
        "| 1 KB messages | SEND, one a request | CPU | SEND, 100 a request | CPU | RECEIVE, 100 a request | CPU | allocations |"
    );
    println!("|---|---:|---:|---:|---:|---:|---:|---:|");
    for (place, (name, _)) in rounds[0].iter().enumerate() {
        let measured: Vec<_> = rounds.iter().map(|round| round[place].1.clone()).collect();
        row(name, medians_of(&measured));
    }
    Ok(())
}

/// Each row of the table, measured once.
fn round(
    server: &str,
    peers: &[Peer],
    floor: &str,
    waiting: &str,
) -> Outcome<Vec<(&'static str, [Measured; 3])>> {
    let mut rows = Vec::new();
    for (name, to) in [
        ("ssbroker", server),
        ("ssbroker, `Direct Requests=false`", &format!("{server};Direct Requests=false")),
    ] {
        // The single sends are drained first, so that each receiver then has one dialog of the same length.
        let one = own("one", to, ONE_BY_ONE)?;
        own("drain", to, ONE_BY_ONE)?;
        rows.push((name, [one, own("send", to, BATCHED)?, own("drain", to, BATCHED)?]));
    }
    for peer in peers {
        let part = |what: &str| measured(peer.command().args([server, what, &ONE_BY_ONE.to_string()]));
        let one = part("send")?;
        part("drain")?;
        rows.push((peer.name, [one, part("batch")?, part("drain")?]));
    }
    for (name, role, to) in [
        ("ping-pong over loopback", "ping", floor),
        ("the same with tokio on both sides", "ping-async", waiting),
    ] {
        rows.push((name, [own(role, to, ONE_BY_ONE)?, Vec::new(), Vec::new()]));
    }
    Ok(rows)
}

/// What a message costs on its way through a short queue and a long one.
fn depth() -> Outcome {
    let (short, long) = (broker()?, broker()?);
    own("fill", &short.address, 1_000)?;
    own("fill", &long.address, 1_000_000)?;
    let rates =
        medians(|| Ok([own("cycle", &short.address, BATCHED)?, own("cycle", &long.address, BATCHED)?]))?;
    let [short, long] = rates.map(|rate| 1e6 / rate[0]);
    println!("A message sent and received: {short:.1} us beside 1,000 others, {long:.1} us beside 1,000,000");
    Ok(())
}

fn row(name: &str, parts: [Measured; 3]) {
    let allocations = parts[2].get(2).map_or_else(String::new, |each| format!("{each:.1}"));
    let cells = parts.map(|cell| match cell[..] {
        [rate, cpu, ..] => format!("{rate:.0}/s | {cpu:.1} us"),
        _ => " | ".to_owned(),
    });
    println!("| {name} | {} | {allocations} |", cells.join(" | "));
}

/// The median of each number of each part of a round.
fn medians<const N: usize>(round: impl Fn() -> Outcome<[Measured; N]>) -> Outcome<[Measured; N]> {
    Ok(medians_of(&(0..ROUNDS).map(|_| round()).collect::<Outcome<Vec<_>>>()?))
}

fn medians_of<const N: usize>(rounds: &[[Measured; N]]) -> [Measured; N] {
    let median = |part: usize, at: usize| {
        let mut numbers: Vec<f64> = rounds.iter().map(|round| round[part][at]).collect();
        numbers.sort_by(f64::total_cmp);
        numbers[ROUNDS / 2]
    };
    std::array::from_fn(|part| (0..rounds[0][part].len()).map(|at| median(part, at)).collect())
}

fn own(role: &str, to: &str, count: usize) -> Outcome<Measured> {
    measured(Command::new(std::env::current_exe()?).args([role, to, &count.to_string()]))
}

/// The emulator with the objects that all clients use.
fn broker() -> Outcome<Server> {
    let server = Server::emulator()?;
    own::run("set-up", &[&server.address])?;
    Ok(server)
}
