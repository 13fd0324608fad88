//! Selects the seeds, runs them concurrently and reports the failures.

use std::collections::BTreeSet;
use std::fmt;
use std::io::Write;
use std::ops::Range;
use std::panic::catch_unwind;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use super::errors::Fate;
use super::run::Outcome;
use super::runtime;
use super::scenario::{Mode, Scenario};

/// A timed run reports its progress after this many seeds.
const PROGRESS_EVERY: u64 = 200;

/// How many seeds the gate plays.
pub(super) fn default_count(mode: Mode) -> u64 {
    match mode {
        Mode::Virtual => 200,
        Mode::Real => 80,
    }
}

/// A run in real time mostly waits for timers and processes, so many more of those run at once than there are cores.
fn threads(mode: Mode) -> usize {
    match mode {
        Mode::Virtual => std::thread::available_parallelism().map_or(1, usize::from),
        Mode::Real => 12,
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Selection {
    One(u64),
    Count { first: u64, count: u64 },
    Timed { first: u64, duration: Duration },
}

impl Selection {
    pub(super) fn from_environment(default: Range<u64>) -> Self {
        let number = |name: &str| {
            let text = std::env::var(name).ok()?;
            Some(
                text.parse::<u64>().unwrap_or_else(|_| panic!("{name} must be a whole number, not {text:?}")),
            )
        };
        let first = number("SSBROKER_SIM_FIRST_SEED").unwrap_or(default.start);
        match (number("SSBROKER_SIM_SEED"), number("SSBROKER_SIM_MINUTES")) {
            (Some(seed), _) => Self::One(seed),
            (None, Some(minutes)) => Self::Timed { first, duration: Duration::from_secs(minutes * 60) },
            (None, None) => Self::Count { first, count: default.end - default.start },
        }
    }

    /// Whether the environment selects a single seed, whose log is then printed.
    pub(super) fn is_single() -> bool {
        matches!(Self::from_environment(0..0), Self::One(_))
    }

    /// The seed of the run with this index, or `None` when the selection is used up.
    pub(super) fn seed(self, index: u64, elapsed: Duration) -> Option<u64> {
        match self {
            Self::One(seed) => (index == 0).then_some(seed),
            Self::Count { first, count } => (index < count).then_some(first + index),
            Self::Timed { first, duration } => (elapsed < duration).then_some(first + index),
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Summary {
    seeds: u64,
    elapsed: Duration,
    pub(super) accepted: usize,
    /// What has become of the Error messages of all runs.
    pub(super) fates: BTreeSet<Fate>,
    pub(super) failed: Vec<u64>,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seeds, elapsed, accepted, fates, failed } = self;
        write!(
            f,
            "{seeds} seeds in {elapsed:.0?}, {accepted} accepted messages, errors {fates:?}, {} failed: {failed:?}",
            failed.len()
        )
    }
}

/// Plays the selected scenarios with `play`, which is [`runtime::run`] or [`run_twice`].
pub(super) fn run(mode: Mode, selection: Selection, play: fn(Scenario) -> Outcome) -> Summary {
    let (next, summary, start) = (AtomicU64::new(0), Mutex::new(Summary::default()), Instant::now());
    let test = std::thread::current().name().unwrap_or_default().to_owned();
    let is_timed = matches!(selection, Selection::Timed { .. });
    let report = |text: String| {
        if is_timed {
            // The test harness would hold back `println!` until the end.
            writeln!(std::io::stderr(), "{text}").unwrap();
        } else {
            println!("{text}");
        }
    };
    let work = || {
        while let Some(seed) = selection.seed(next.fetch_add(1, Ordering::Relaxed), start.elapsed()) {
            let scenario = Scenario::from_seed(seed, mode);
            let outcome = run_logged(&scenario, play, matches!(selection, Selection::One(_)));
            let mut summary = summary.lock().unwrap();
            summary.seeds += 1;
            summary.elapsed = start.elapsed();
            summary.accepted += outcome.accepted;
            summary.fates.extend(&outcome.fates);
            if !outcome.violations.is_empty() {
                summary.failed.push(seed);
                summary.failed.sort_unstable();
                report(describe_failure(&scenario, &outcome, &test));
            }
            if is_timed && summary.seeds % PROGRESS_EVERY == 0 {
                report(summary.to_string());
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..threads(mode) {
            // A recording is named after its thread.
            std::thread::Builder::new().name(test.clone()).spawn_scoped(scope, work).unwrap();
        }
    });
    summary.into_inner().unwrap()
}

/// Plays a scenario twice. The only violation is a difference between the two runs.
pub(super) fn run_twice(scenario: Scenario) -> Outcome {
    let (first, second) = (runtime::run(scenario.clone()), runtime::run(scenario));
    let (a, b) = (&first.transfers, &second.transfers);
    assert!(!a.is_empty(), "nothing was recorded");
    match (0..a.len().max(b.len())).find(|&at| a.get(at) != b.get(at)) {
        Some(at) => Outcome::failed(format!("transfer {at} was {:?}, then {:?}", a.get(at), b.get(at))),
        None => Outcome { violations: Vec::new(), ..first },
    }
}

fn run_logged(scenario: &Scenario, play: fn(Scenario) -> Outcome, verbose: bool) -> Outcome {
    if verbose {
        println!("seed {}\n{scenario}", scenario.seed);
    }
    catch_unwind(|| play(scenario.clone())).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map_or("see the message above", String::as_str);
        Outcome::failed(format!("panicked: {text}"))
    })
}

fn describe_failure(scenario: &Scenario, outcome: &Outcome, test: &str) -> String {
    let seed = scenario.seed;
    format!(
        "seed {seed} failed\n{scenario}\n  ! {}\n  repeat: SSBROKER_SIM_SEED={seed} cargo test --workspace --test ssbroker \
         -- --include-ignored {test}\n",
        outcome.violations.join("\n  ! ")
    )
}
