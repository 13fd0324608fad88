//! Copies a launched worker's counts of messages to its report.
//!
//! The counts are the engine's, which counts an outcome when the server has confirmed it. For a job, that can be after
//! its reader has gone on to the next one.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::client::engine::Counters;
use crate::client::report::ReportWriter;
use crate::client::report::format::MessageCounts;

/// The counts are written at most once in this time. So a crash can lose the outcomes of this long.
const INTERVAL: Duration = Duration::from_millis(100);

/// Writes the counts a last time when it is dropped.
pub(super) struct Counting {
    report: Arc<ReportWriter>,
    counters: Arc<Counters>,
    reported: MessageCounts,
}

impl Counting {
    pub(super) fn start(report: Arc<ReportWriter>, counters: Arc<Counters>) -> Self {
        Self { report, counters, reported: MessageCounts::default() }
    }

    /// Writes the counts after each change, until it is dropped. An idle worker is not woken.
    pub(super) async fn run(counting: Option<Self>) -> Infallible {
        let Some(mut counting) = counting else { return std::future::pending().await };
        loop {
            counting.counters.new_outcome.notified().await;
            counting.write();
            tokio::time::sleep(INTERVAL).await;
        }
    }

    fn write(&mut self) {
        let current = MessageCounts {
            handled: self.counters.successes.load(Ordering::Relaxed),
            retried: self.counters.retries.load(Ordering::Relaxed),
            dead_lettered: self.counters.parked.load(Ordering::Relaxed),
        };
        if current != self.reported {
            self.report.add_counts(current.since(self.reported));
            self.reported = current;
        }
    }
}

impl Drop for Counting {
    fn drop(&mut self) {
        self.write();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::report::format::Events;

    #[tokio::test(start_paused = true)]
    async fn the_workers_of_a_process_add_up_their_counts_when_they_are_idle_and_when_they_stop() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let report = Arc::new(ReportWriter::open(file.path()).unwrap());
        let written = || Events::decode(&std::fs::read(file.path()).unwrap()).unwrap().counts;

        let _run = report.begin_run();
        let running = Arc::new(Counters::default());
        tokio::spawn(Counting::run(Some(Counting::start(Arc::clone(&report), Arc::clone(&running)))));
        assert_eq!(written(), Some(MessageCounts::default()));

        for _ in 0..3 {
            running.succeeded(2);
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        assert_eq!(written().unwrap().handled, 2);
        tokio::time::sleep(INTERVAL).await;
        assert_eq!(written().unwrap().handled, 6);

        let stopping = Arc::new(Counters::default());
        let counting = Counting::start(Arc::clone(&report), Arc::clone(&stopping));
        stopping.succeeded(1);
        stopping.retried();
        stopping.dead_lettered("orders", 2);
        drop(counting);
        assert_eq!(written(), Some(MessageCounts { handled: 7, retried: 1, dead_lettered: 2 }));
    }
}
