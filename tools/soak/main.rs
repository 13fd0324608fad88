//! Soak tests, long runs that try to break a guarantee: `cargo run --release --example soak -- NAME --minutes N`.
//!
//! Each soak is one file in `soaks`, named after what it tests, and the test suite runs a short version of it. A soak
//! prints its counts, and fails if the guarantee was broken. Everything runs on the emulator. To add a soak, create a
//! file there and add an entry to `SOAKS`.
#![expect(clippy::print_stdout, reason = "the numbers are this program's product")]
#![expect(clippy::print_stderr, reason = "so are its complaints")]

mod soaks;

use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;
use std::process::ExitCode;
use std::time::Duration;

use soaks::{Answer, Budget, Child};

/// A soak's name, description and entry point.
struct Soak {
    name: &'static str,
    tries: &'static str,
    run: fn(Budget) -> Pin<Box<dyn Future<Output = Answer>>>,
}

const SOAKS: &[Soak] = &[
    Soak {
        name: "l1-drops",
        tries: "receives dropped at random moments lose and double nothing",
        run: |budget| Box::pin(soaks::drops::run(budget)),
    },
    Soak {
        name: "l3-leaks",
        tries: "failing handlers and killed processes leave no conversation open",
        run: |budget| Box::pin(async move { soaks::leaks::run(budget, 1_000_000, &own_child).await }),
    },
    Soak {
        name: "l5-poison",
        tries: "errors, panics, doomed transactions and cancelled handlers never switch the queue off",
        run: |budget| Box::pin(soaks::poison::run(budget)),
    },
    Soak {
        name: "l7-requests",
        tries: "a requester killed at random points has every reply used exactly once",
        run: |budget| Box::pin(async move { soaks::requests::run(budget, &requesting_child).await }),
    },
    Soak {
        name: "d5-limits",
        tries: "never more activated processes than max, none unaccounted for, every message read, also after a restart under load",
        run: |budget| Box::pin(async move { soaks::limits::run(budget, &beside("ssbroker")?).await }),
    },
    Soak {
        name: "d9-pair",
        tries: "of two activators the other takes over in three seconds, never more than max processes on both",
        run: |budget| Box::pin(async move { soaks::pair::run(budget, &beside("ssbroker")?).await }),
    },
    Soak {
        name: "c1-commands",
        tries: "`receive` and `dlq requeue` killed at random moments lose and double nothing",
        run: |budget| Box::pin(async move { soaks::commands::run(budget, &beside("ssbroker")?).await }),
    },
    Soak {
        name: "l9-reconnect",
        tries: "a receiver is back within a second of its server",
        run: |budget| Box::pin(soaks::reconnect::run(budget, Duration::from_secs(30))),
    },
    Soak {
        name: "l12-failover",
        tries: "failovers lose nothing and end no sender, worker or feed; sending resumes within two seconds",
        run: |budget| {
            let (pace, limit) = (Duration::from_secs(1), Duration::from_secs(2));
            Box::pin(async move { soaks::failover::run(budget, &beside("ssbroker")?, pace, limit).await })
        },
    },
];

#[tokio::main]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let answer = match arguments.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        ["--child", connection_string] => soaks::leaks::child(connection_string).await,
        ["--requester", connection_string] => soaks::requests::child(connection_string).await,
        [name] => run(name, "1").await,
        [name, "--minutes", minutes] => run(name, minutes).await,
        _ => Err(usage().into()),
    };
    match answer {
        Ok(numbers) => {
            println!("{numbers}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

async fn run(name: &str, minutes: &str) -> Answer {
    let soak = SOAKS.iter().find(|soak| soak.name == name).ok_or_else(usage)?;
    let minutes: f64 = minutes.parse().map_err(|_| usage())?;
    (soak.run)(Budget::time(Duration::from_secs_f64(minutes * 60.0))).await
}

/// Starts this program as the worker process of a soak.
fn own_child(connection_string: &str) -> Result<Child, Box<dyn std::error::Error>> {
    itself("--child", connection_string)
}

/// Starts this program as the requester process of a soak.
fn requesting_child(connection_string: &str) -> Result<Child, Box<dyn std::error::Error>> {
    itself("--requester", connection_string)
}

fn itself(role: &str, connection_string: &str) -> Result<Child, Box<dyn std::error::Error>> {
    let mut command = tokio::process::Command::new(std::env::current_exe()?);
    command.args([role, connection_string]).kill_on_drop(true);
    Ok(command.spawn()?)
}

/// The path of a program that was built with the same profile as this one.
fn beside(name: &str) -> Result<PathBuf, Box<dyn std::error::Error>> {
    let program = std::env::current_exe()?.with_file_name("..").join(name);
    match program.canonicalize() {
        Ok(program) => Ok(program),
        Err(_missing) => Err(format!("build {name} first, with the same profile as this program").into()),
    }
}

fn usage() -> String {
    let names = SOAKS.iter().map(|soak| format!("  {:<14}{}", soak.name, soak.tries));
    format!("usage: soak NAME [--minutes N]\n{}", names.collect::<Vec<_>>().join("\n"))
}
