//! The result of a push as text, as a JSON file, and in comparison with another. Pure except for the files.

use std::fmt::Write;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::knobs::Knobs;
use crate::cli::exit::CliError;
use crate::cli::input::{InputArguments, TEXT_LIMIT};
use crate::cli::table::table;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct BenchReport {
    pub(super) knobs: Knobs,
    /// The time from the first message to the commit of the last.
    pub(super) sending_seconds: f64,
    /// The time from the first message until the last is processed.
    pub(super) processing_seconds: f64,
    /// Round trips of the source.
    pub(super) sending_requests: u64,
    /// Round trips of the target, including waits that returned no message.
    pub(super) receiving_requests: u64,
    pub(super) dialogs_begun: u64,
    /// CPU time of this program, if the operating system reports it.
    pub(super) client_cpu_seconds: Option<f64>,
    pub(super) latency: Latency,
}

/// Percentiles of the time from creating a message to the end of its processing, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Latency {
    p50_ms: f64,
    p90_ms: f64,
    p99_ms: f64,
    most_ms: f64,
}

impl From<Vec<Duration>> for Latency {
    fn from(mut all: Vec<Duration>) -> Self {
        all.sort_unstable();
        let at = |percent: usize| {
            let place = (all.len() * percent).div_ceil(100).max(1) - 1;
            all.get(place).map_or(0.0, |latency| latency.as_secs_f64() * 1_000.0)
        };
        Self { p50_ms: at(50), p90_ms: at(90), p99_ms: at(99), most_ms: at(100) }
    }
}

impl BenchReport {
    pub(super) fn sent_per_second(&self) -> f64 {
        self.messages() / self.sending_seconds
    }

    pub(super) fn processed_per_second(&self) -> f64 {
        self.messages() / self.processing_seconds
    }

    /// Rows that the server writes and removes: each message once, and both sides of each dialog.
    fn row_operations(&self) -> u64 {
        2 * self.knobs.messages + 4 * self.dialogs_begun
    }

    #[expect(clippy::cast_precision_loss, reason = "for rates")]
    fn messages(&self) -> f64 {
        self.knobs.messages as f64
    }

    /// Every metric with its name. Lower is better, except for the rates per second.
    fn numbers(&self) -> Vec<(&'static str, f64)> {
        #[expect(clippy::cast_precision_loss, reason = "for people")]
        let whole = |count: u64| count as f64;
        let mut numbers = vec![
            ("sent a second", self.sent_per_second()),
            ("processed a second", self.processed_per_second()),
            ("requests to send", whole(self.sending_requests)),
            ("requests to receive", whole(self.receiving_requests)),
            ("dialogs begun", whole(self.dialogs_begun)),
            ("row operations", whole(self.row_operations())),
            ("latency p50, ms", self.latency.p50_ms),
            ("latency p90, ms", self.latency.p90_ms),
            ("latency p99, ms", self.latency.p99_ms),
            ("latency most, ms", self.latency.most_ms),
        ];
        if let Some(seconds) = self.client_cpu_seconds {
            numbers.push(("client CPU a message, us", seconds * 1e6 / self.messages()));
        }
        numbers
    }
}

/// The run with the median processing time.
pub(super) fn median(mut runs: Vec<BenchReport>) -> Option<BenchReport> {
    runs.sort_by(|one, other| one.processing_seconds.total_cmp(&other.processing_seconds));
    let middle = runs.len() / 2;
    runs.into_iter().nth(middle)
}

pub(super) fn text(report: &BenchReport) -> String {
    let rows: Vec<_> =
        report.numbers().iter().map(|(name, number)| [(*name).to_owned(), shown(*number)]).collect();
    format!("{}\n{}", heading(&report.knobs), table(&rows).trim_end())
}

/// Formats this report side by side with an earlier one.
pub(super) fn compared(report: &BenchReport, earlier: &BenchReport) -> String {
    let mut rows = vec![["", "this", "that", "this / that"].map(str::to_owned)];
    for ((name, this), (_, that)) in report.numbers().into_iter().zip(earlier.numbers()) {
        let ratio = if that == 0.0 { "-".to_owned() } else { shown(this / that) };
        rows.push([name.to_owned(), shown(this), shown(that), ratio]);
    }
    format!(
        "this: {}\nthat: {}\n{}",
        heading(&report.knobs),
        heading(&earlier.knobs),
        table(&rows).trim_end()
    )
}

pub(super) fn json(report: &BenchReport) -> String {
    serde_json::to_string(report).expect("numbers are always JSON")
}

pub(super) fn write(report: &BenchReport, file: &Path) -> Result<(), CliError> {
    std::fs::write(file, json(report) + "\n").map_err(|error| {
        CliError::usage(format!("cannot write {}", file.display())).because(error).or_refused()
    })
}

pub(super) fn read(file: &Path, input: &InputArguments) -> Result<BenchReport, CliError> {
    serde_json::from_str(&input.read(file, TEXT_LIMIT)?).map_err(|error| {
        CliError::usage(format!("{} was not written by --save", file.display())).because(error)
    })
}

fn heading(knobs: &Knobs) -> String {
    let Knobs { messages, size, work, transactions, dialogs, recycle, readers, receive, .. } = knobs;
    let mut text = format!("{messages} messages of {size} bytes, dialogs: {dialogs}");
    let mut add = |part: String| text.write_str(&part).expect("writing to a string does not fail");
    if let Some(recycle) = recycle {
        add(format!(" replaced after {recycle}"));
    }
    if *transactions > 1 {
        add(format!(", goes: {transactions}"));
    }
    add(format!(", readers: {readers}, in a receive: {receive}"));
    if !work.is_zero() {
        add(format!(", work on each: {work:?}"));
    }
    text
}

/// Formats a number with about three significant digits.
fn shown(number: f64) -> String {
    match number {
        0.0..10.0 if number.fract() != 0.0 => format!("{number:.2}"),
        10.0..100.0 if number.fract() != 0.0 => format!("{number:.1}"),
        _ => format!("{number:.0}"),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{Latency, shown};

    #[test]
    fn a_part_of_all_messages_took_at_most_so_long() {
        let latency = Latency::from((1..=200).rev().map(Duration::from_millis).collect::<Vec<_>>());
        assert_eq!(
            (latency.p50_ms, latency.p90_ms, latency.p99_ms, latency.most_ms),
            (100.0, 180.0, 198.0, 200.0)
        );
        let one = Latency::from(vec![Duration::from_millis(7)]);
        assert_eq!((one.p50_ms, one.most_ms), (7.0, 7.0));
        assert_eq!(Latency::from(Vec::new()).p50_ms, 0.0);
    }

    #[test]
    fn numbers_have_the_digits_that_matter() {
        assert_eq!([0.0, 0.123, 45.67, 8_901.2, 3.0].map(shown), ["0", "0.12", "45.7", "8901", "3"]);
    }
}
