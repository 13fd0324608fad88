//! Reads the emulator's counters, and prints them as a table.

use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use crate::in_process::{Outcome, Server};

/// How long each measurement lasts. It is a multiple of the intervals at which the pump and the worker poll.
pub(crate) const PERIOD: Duration = Duration::from_secs(60);

/// The application names of the caller, the pump and the worker.
const PARTS: [&str; 3] = ["caller", "internal activation", "worker"];
/// What the table calls those parts.
const PART_TITLES: [&str; PARTS.len()] = ["send", "pump", "worker"];
/// Each counter's title, and its number of decimals. The table has a column for each part of each counter.
const COLUMNS: [(&str, usize); 5] =
    [("Statements", 1), ("Row writes", 1), ("Conversation writes", 1), ("Commits", 2), ("Searches", 2)];

/// The columns of each part.
#[derive(Clone, Copy)]
pub(crate) struct Counts([[f64; COLUMNS.len()]; PARTS.len()]);

pub(crate) fn print_header() {
    let titles = COLUMNS.map(|(title, _)| format!("{title}: {}", PART_TITLES.join(" | ")));
    println!("The figures are for one message.");
    println!("A search is a read of sys.conversation_endpoints that names no handle.\n");
    println!("| Message | {} |", titles.join(" | "));
    println!("|---|{}", "--:|".repeat(COLUMNS.len() * PARTS.len()));
}

impl Counts {
    /// Counts a period in which nothing is sent.
    pub(crate) async fn of_idle_period(server: &Server) -> Self {
        let before = Self::of(server);
        sleep(PERIOD).await;
        Self::of(server).minus(before)
    }

    /// Counts a period that begins with this work.
    pub(crate) async fn of_period(server: &Server, work: impl Future<Output = Outcome>) -> Outcome<Self> {
        let (before, end) = (Self::of(server), Instant::now() + PERIOD);
        work.await?;
        sleep_until(end).await;
        Ok(Self::of(server).minus(before))
    }

    pub(crate) fn of(server: &Server) -> Self {
        Self(PARTS.map(|application| {
            let work = server.emulator.work_counters(application);
            [work.statements, work.row_writes, work.conversation_writes, work.commits, work.endpoint_searches]
                .map(|count| count as f64)
        }))
    }

    pub(crate) fn minus(mut self, other: Self) -> Self {
        for (count, other) in self.0.as_flattened_mut().iter_mut().zip(other.0.as_flattened()) {
            *count -= other;
        }
        self
    }

    pub(crate) fn print(self, title: &str, messages: u32) {
        let cells = COLUMNS.iter().enumerate().map(|(column, (_, decimals))| {
            self.0.map(|part| format!("{:.decimals$}", part[column] / f64::from(messages))).join(" | ")
        });
        println!("| {title} | {} |", Vec::from_iter(cells).join(" | "));
    }
}
