//! The time limit of a handler. It does not count the time in which a job waits for a connection.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::lock;
use crate::client::runtime::Instant;

/// Adds up periods of time.
#[derive(Debug, Default)]
pub(super) struct Stopwatch(Mutex<Periods>);

#[derive(Debug, Default)]
struct Periods {
    finished: Duration,
    running_since: Option<Instant>,
}

/// The stopwatch runs until this is dropped.
pub(super) struct Timing<'a>(&'a Stopwatch);

impl Stopwatch {
    pub(super) fn start(&self) -> Timing<'_> {
        lock(&self.0).running_since = Some(Instant::now());
        Timing(self)
    }

    fn total(&self, now: Instant) -> Duration {
        let periods = lock(&self.0);
        periods.finished + periods.running_since.map_or(Duration::ZERO, |since| now - since)
    }
}

impl Drop for Timing<'_> {
    fn drop(&mut self) {
        let periods = &mut *lock(&self.0.0);
        periods.finished += periods.running_since.take().map_or(Duration::ZERO, |since| since.elapsed());
    }
}

/// How long one call of a handler may take.
pub(crate) struct TimeLimit {
    pub(super) length: Duration,
    pub(super) excluded: Option<Arc<Stopwatch>>,
}

impl TimeLimit {
    pub(crate) fn new(length: Duration) -> Self {
        Self { length, excluded: None }
    }

    /// Returns when a call that began at `begun` has used up its time.
    pub(super) async fn reached(&self, begun: Instant) {
        loop {
            let now = Instant::now();
            let excluded = self.excluded.as_ref().map_or(Duration::ZERO, |stopwatch| stopwatch.total(now));
            match self.length.saturating_sub((now - begun).saturating_sub(excluded)) {
                Duration::ZERO => return,
                left => tokio::time::sleep(left).await,
            }
        }
    }
}
