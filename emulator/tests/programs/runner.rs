//! Reads and runs files of T-SQL programs. The unit tests include this file too.
//!
//! A program has a line `### TITLE`, batches that are separated by `GO`, a line `---`, and the lines that it must return.

use std::sync::Arc;
use std::time::Duration;

use ssbroker_emulator::instance::Instance;
use ssbroker_emulator::output::{Collected, Event};
use ssbroker_emulator::request::RequestHandler;
use ssbroker_emulator::session::Session;
use ssbroker_emulator::value::{Column, SqlType, Timestamp, Value};
use ssbroker_emulator::{Clock, CoreOptions, LoginId};
use tokio_util::sync::CancellationToken;

use crate::counting_ids::CountingIds;

/// Noon of a day, so that programs may subtract hours.
const START: Timestamp = Timestamp(739_000 * 864_000_000_000 + 432_000_000_000);

pub(super) struct Program<'a> {
    pub(super) title: &'a str,
    pub(super) batches: &'a str,
    pub(super) expected: Vec<&'a str>,
}

pub(super) fn programs(file: &str) -> impl Iterator<Item = Program<'_>> {
    file.split("\n### ").skip(1).map(|program| {
        let (title, rest) = program.split_once('\n').expect("a title");
        let (batches, expected) = rest.split_once("\n---").unwrap_or((rest, ""));
        Program { title, batches, expected: expected.lines().filter(|line| !line.is_empty()).collect() }
    })
}

impl Program<'_> {
    /// Runs it on an instance of its own, and returns its rows, its errors, and what PRINT and RAISERROR say.
    pub(super) async fn run(&self, show: fn(&Value, SqlType) -> String) -> Vec<String> {
        let mut columns: Arc<[Column]> = Vec::new().into();
        let mut lines = Vec::new();
        for event in self.events().await {
            match event {
                Event::Columns(new) => columns = new,
                Event::Row(row) => {
                    let values = row.iter().zip(columns.iter()).map(|(value, column)| show(value, column.ty));
                    lines.push(values.collect::<Vec<_>>().join("|"));
                }
                Event::Error(error) => lines.push(format!("ERR {}", error.number)),
                Event::Info(notice) if matches!(notice.number, 0 | 50_000) => {
                    lines.push(format!("MSG {}", notice.message))
                }
                _ => {}
            }
        }
        lines
    }

    /// Returns a report unless these are the expected lines.
    pub(super) fn difference(&self, lines: &[String]) -> Option<String> {
        let Program { title, expected, .. } = self;
        (lines != expected).then(|| format!("{title}\n    wanted {expected:?}\n    got    {lines:?}"))
    }

    async fn events(&self) -> Vec<Event> {
        let (clock, hands) = Clock::manual(START);
        let instance = Instance::new(CoreOptions::default(), clock, Box::new(CountingIds(1 << 124)));
        let mut session =
            Session::internal(&instance, LoginId(1), None, "test").expect("sa may enter master");

        let mut sink = Collected::default();
        let batches = async {
            for batch in ["CREATE DATABASE probe; USE probe"].into_iter().chain(self.batches.split("\nGO")) {
                session.batch(batch.to_owned(), &mut sink, &CancellationToken::new()).await;
            }
        };
        let passing_time = async {
            loop {
                hands.wait_for_sleepers(1).await;
                hands.advance(Duration::from_millis(10));
                tokio::task::yield_now().await;
            }
        };
        tokio::select! {
            biased;
            () = batches => {}
            () = passing_time => {}
        }
        sink.events
    }
}
