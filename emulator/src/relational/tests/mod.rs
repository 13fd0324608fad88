//! Tests of queries and changes, without the wire protocol. Each test runs a script on a session, and gets its rows as text.

mod changes;
mod documents;
mod expressions;
mod queries;
mod windows;

use tokio::runtime::{Builder, Runtime};

use crate::engine::CoreOptions;
use crate::error::SqlError;
use crate::interpreter::tests::support::{Client, Server};
use crate::output::Event;
use crate::relational::convert::display;
use crate::value::{Timestamp, Value};

/// 2026-11-29 12:34:56.789 UTC, a Sunday.
const NOW: Timestamp = Timestamp::from_unix_ticks(17_959_556_967_890_000);

/// A server with one session.
struct Bench {
    client: Client,
    runtime: Runtime,
}

impl Bench {
    fn new() -> Bench {
        let runtime = Builder::new_current_thread().enable_time().build().unwrap();
        let options = CoreOptions { server_name: "SERVER\\BROKER".to_owned(), ..CoreOptions::default() };
        let client = runtime.block_on(async { Server::with(options, NOW).client_in("tempdb") });
        Bench { client, runtime }
    }

    /// Runs a batch and returns its first error, or else one line per row, with the values separated by `|`.
    fn run(&mut self, text: &str) -> Result<String, SqlError> {
        let mut lines = Vec::new();
        for event in self.runtime.block_on(self.client.events(text)) {
            match event {
                Event::Row(row) => lines.push(shown(&row)),
                Event::Error(error) => return Err(error),
                _ => {}
            }
        }
        Ok(lines.join("\n"))
    }
}

/// Runs a script in a new engine and returns its rows.
fn run(text: &str) -> String {
    Bench::new().run(text).unwrap_or_else(|error| panic!("{text}: {error}"))
}

/// The number of the error a script ends in.
fn fails(text: &str) -> i32 {
    match Bench::new().run(text) {
        Ok(rows) => panic!("{text} did not fail but returned {rows}"),
        Err(error) => error.number,
    }
}

/// Runs scripts and compares what they return.
fn check(cases: &[(&str, &str)]) {
    for (text, expected) in cases {
        assert_eq!(run(text), *expected, "{text}");
    }
}

fn shown(row: &[Value]) -> String {
    let text = |value: &Value| if value.is_null() { "NULL".to_owned() } else { display(value) };
    row.iter().map(text).collect::<Vec<_>>().join("|")
}
