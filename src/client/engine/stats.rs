//! The statistics of a worker.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::Notify;

use crate::client::telemetry::{self, PutAside};

/// The counts of a worker's activity since it was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct WorkerStats {
    /// Committed transactions that contained messages.
    pub batches: u64,
    /// Messages in those batches, including the deferred, dead-lettered and discarded ones.
    pub messages: u64,
    /// Handler calls, including those for redelivered messages.
    pub calls: u64,
    /// The total time spent in handler calls.
    pub busy: Duration,
    /// Failures of handlers, panics and time-outs included.
    pub failures: u64,
    /// Messages that were deferred for a later attempt.
    pub put_off: u64,
    /// Messages moved to the dead letters.
    pub parked: u64,
    /// Conversations ended because of a poison message.
    pub ended: u64,
    /// Messages skipped because they were already handled, counted each time they are received; see
    /// [`Worker::skip_repeated`](crate::Worker::skip_repeated).
    pub repeated: u64,
    /// Times a batch failed for a reason other than its handler: a lost connection, a deadlock, a disabled
    /// queue.
    pub troubles: u64,
    /// Replies that were not sent because their conversation had ended or failed.
    pub undelivered_replies: u64,
    /// Times the worker paused because different messages failed in a row.
    pub outages: u64,
}

impl WorkerStats {
    /// How long a handler takes on average; `None` before the first call.
    #[must_use]
    pub fn mean_call(&self) -> Option<Duration> {
        let calls = u32::try_from(self.calls).unwrap_or(u32::MAX);
        self.busy.checked_div(calls)
    }

    /// Estimates how many readers, across all processes, are needed for this many messages per second, from the mean
    /// handler time so far. Returns `None` before the first call. Only handler time is counted, so add headroom for
    /// peaks and commits.
    ///
    /// A reader works on one conversation group at a time, so the senders need at least as many dialogs
    /// ([`PoolOptions::width`](crate::client::PoolOptions::width)).
    #[must_use]
    pub fn readers_for(&self, messages_per_second: f64) -> Option<usize> {
        let busy = self.mean_call()?.as_secs_f64() * messages_per_second;
        Some((busy.ceil() as usize).max(1))
    }
}

/// The counters behind [`WorkerStats`].
#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub(crate) batches: AtomicU64,
    pub(crate) messages: AtomicU64,
    pub(crate) calls: AtomicU64,
    pub(crate) busy_nanoseconds: AtomicU64,
    pub(crate) failures: AtomicU64,
    pub(crate) put_off: AtomicU64,
    pub(crate) parked: AtomicU64,
    pub(crate) ended: AtomicU64,
    pub(crate) repeated: AtomicU64,
    pub(crate) troubles: AtomicU64,
    pub(crate) undelivered_replies: AtomicU64,
    pub(crate) outages: AtomicU64,
    /// Handled messages, without those that the server creates.
    pub(crate) successes: AtomicU64,
    /// Failed attempts after which the message gets another.
    pub(crate) retries: AtomicU64,
    /// Notified after a success, a retry or a dead letter.
    pub(crate) new_outcome: Notify,
}

impl Counters {
    /// Counts a call of a handler.
    pub(crate) fn called(&self, took: Duration) {
        count(&self.calls);
        self.busy_nanoseconds
            .fetch_add(u64::try_from(took.as_nanos()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// Counts handled messages, once the server has confirmed their commit.
    pub(crate) fn succeeded(&self, messages: u64) {
        count_many(&self.successes, messages);
        self.new_outcome.notify_one();
    }

    pub(crate) fn retried(&self) {
        count(&self.retries);
        self.new_outcome.notify_one();
    }

    pub(crate) fn dead_lettered(&self, queue: &str, messages: u64) {
        count_many(&self.parked, messages);
        self.new_outcome.notify_one();
        telemetry::put_aside(queue, PutAside::Parked, messages);
    }

    pub(crate) fn read(&self) -> WorkerStats {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        WorkerStats {
            batches: read(&self.batches),
            messages: read(&self.messages),
            calls: read(&self.calls),
            busy: Duration::from_nanos(read(&self.busy_nanoseconds)),
            failures: read(&self.failures),
            put_off: read(&self.put_off),
            parked: read(&self.parked),
            ended: read(&self.ended),
            repeated: read(&self.repeated),
            troubles: read(&self.troubles),
            undelivered_replies: read(&self.undelivered_replies),
            outages: read(&self.outages),
        }
    }
}

/// Adds one to a counter.
pub(crate) fn count(counter: &AtomicU64) {
    counter.fetch_add(1, Ordering::Relaxed);
}

/// Adds `many` to a counter.
pub(crate) fn count_many(counter: &AtomicU64, many: u64) {
    counter.fetch_add(many, Ordering::Relaxed);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_about_readers_is_what_the_handlers_took_times_the_rate() {
        let counters = Counters::default();
        assert_eq!((counters.read().mean_call(), counters.read().readers_for(1.0)), (None, None));
        for took in [5, 15] {
            counters.called(Duration::from_millis(took));
        }
        let stats = counters.read();
        assert_eq!((stats.calls, stats.mean_call()), (2, Some(Duration::from_millis(10))));
        let advice = [0.0, 100.0, 101.0, 1600.0].map(|rate| stats.readers_for(rate));
        assert_eq!(advice, [Some(1), Some(1), Some(2), Some(16)]);
    }
}
