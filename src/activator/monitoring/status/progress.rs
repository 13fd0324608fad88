//! The progress of one feed, which the feed writes and the status reads.

use super::feed_totals::FeedTotals;
use crate::activator::launch::LaunchId;
use crate::activator::tasks::clock;
use crate::client::MessageKey;
use crate::client::engine::Engine;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

/// A feed that has waited this long for a batch has unused capacity. Shorter waits also occur under a backlog.
const IDLE_AFTER: Duration = Duration::from_millis(100);

/// The progress of one feed.
#[derive(Debug, Default)]
pub(crate) struct FeedProgress {
    handed_over: AtomicU64,
    has_lost_job: AtomicBool,
    activity: Mutex<Activity>,
    /// Set by the board before the feed starts.
    owner: OnceLock<Owner>,
}

#[derive(Debug, Default)]
struct Activity {
    batch_begun: Option<Instant>,
    last_batch_ended: Option<Instant>,
    message: Option<MessageInFlight>,
}

#[derive(Debug, Clone, Copy)]
struct MessageInFlight {
    handed_over: Instant,
    /// When the handler last wrote a line.
    heard: Instant,
}

/// The application that a feed reports to.
#[derive(Debug)]
pub(super) struct Owner {
    pub(super) launch: LaunchId,
    pub(super) totals: Arc<Mutex<FeedTotals>>,
}

/// A reader of kind `http` that is delivering a batch.
pub(crate) struct Busy<'a>(&'a FeedProgress);

impl Drop for Busy<'_> {
    fn drop(&mut self) {
        self.0.report(|totals, _| totals.busy_readers -= 1);
    }
}

/// An HTTP request that has no response yet.
pub(crate) struct Unanswered<'a> {
    progress: &'a FeedProgress,
    begun: Instant,
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        self.progress.report(|totals, _| {
            if let Some(at) = totals.unanswered.iter().position(|begun| *begun == self.begun) {
                totals.unanswered.swap_remove(at);
            }
        });
    }
}

impl FeedProgress {
    /// `count` messages were handled and committed.
    pub(crate) fn handled(&self, count: u64) {
        self.report(|totals, _| totals.add_handled(count, clock::time_of_day()));
    }

    /// The job in flight was cancelled or has lost its lease, so the handler is stopped although it has not failed.
    pub(crate) fn lose_job(&self) {
        self.has_lost_job.store(true, Ordering::Relaxed);
    }

    pub(super) fn has_lost_job(&self) -> bool {
        self.has_lost_job.load(Ordering::Relaxed)
    }

    /// An HTTP request has ended with this status, or without a response.
    pub(crate) fn count_request(&self, status: Option<u16>) {
        self.report(|totals, _| totals.add_request(status));
    }

    /// Lets the board count the messages that this engine has deferred, and wake it, for as long as it exists.
    pub(crate) fn attach_engine(&self, engine: &Arc<Engine>) {
        self.report(|totals, _| totals.add_engine(engine));
    }

    /// A message failed or was deferred, and will be tried again.
    pub(crate) fn retried(&self) {
        self.report(|totals, _| totals.retried += 1);
    }

    /// An attempt has failed, without the handler having rejected or postponed the message.
    pub(crate) fn failed(&self, message: MessageKey, reason: &str) {
        self.report(|totals, _| totals.add_failure(message, reason, clock::now()));
    }

    /// How many attempts have failed in all feeds of the application since the last success.
    pub(crate) fn failures_in_a_row(&self) -> u64 {
        let mut count = 0;
        self.report(|totals, _| {
            count =
                totals.failures.as_ref().filter(|run| run.is_recent(clock::now())).map_or(0, |run| run.count);
        });
        count
    }

    /// `count` messages were dead-lettered.
    pub(crate) fn dead_lettered(&self, count: u64, reason: &str) {
        self.report(|totals, _| totals.add_dead_letters(count, reason, clock::now()));
    }

    /// The handler took this long for one message, whatever its decision was.
    pub(crate) fn handler_took(&self, duration: Duration) {
        self.report(|totals, _| totals.durations.observe(duration.as_secs_f64()));
    }

    /// The feed has paused because different messages fail in a row, or with `None` it has resumed. If its
    /// process ends during the pause, the warning stays until another feed of the application succeeds.
    pub(crate) fn set_paused(&self, reason: Option<String>) {
        self.report(|totals, launch| totals.set_paused(launch, reason.as_deref()));
    }

    /// The endpoint has answered 410 with this reason. The warning stays until a new run passes `None`.
    pub(crate) fn set_gone(&self, reason: Option<String>) {
        self.report(|totals, _| totals.gone = reason);
    }

    /// Why an application of kind `http` cannot receive from its queue, or with `None` that it can.
    pub(crate) fn set_unreadable(&self, reason: Option<String>) {
        self.report(|totals, launch| match reason {
            Some(reason) => drop(totals.unreadable.insert(launch, reason)),
            None => drop(totals.unreadable.remove(&launch)),
        });
    }

    /// Why the feed of a process cannot receive or commit. The error may end the process, so the warning stays until any
    /// feed of the application passes `None` or handles a message.
    pub(crate) fn set_feed_error(&self, reason: Option<String>) {
        self.report(|totals, _| totals.feed_error = reason);
    }

    /// Counts an HTTP request as unanswered until the result is dropped. `begun` is the start of its batch.
    pub(crate) fn begin_request(&self, begun: Instant) -> Unanswered<'_> {
        self.report(|totals, _| totals.unanswered.push(begun));
        Unanswered { progress: self, begun }
    }

    /// Counts a reader of kind `http` as running until the result is dropped.
    pub(crate) fn busy(&self) -> Busy<'_> {
        self.report(|totals, _| totals.busy_readers += 1);
        Busy(self)
    }

    fn report(&self, change: impl FnOnce(&mut FeedTotals, LaunchId)) {
        if let Some(Owner { launch, totals }) = self.owner.get() {
            change(&mut totals.lock().unwrap_or_else(PoisonError::into_inner), *launch);
        }
    }
}

impl FeedProgress {
    /// Reports to `owner` from now on. A feed has one owner for life.
    pub(super) fn report_to(&self, owner: Owner) {
        self.owner.get_or_init(|| owner);
    }

    pub(crate) fn begin_batch(&self) {
        self.lock().batch_begun = Some(clock::now());
    }

    pub(crate) fn end_batch(&self) {
        let mut activity = self.lock();
        activity.batch_begun = None;
        activity.last_batch_ended = Some(clock::now());
    }

    /// When the batch in flight began.
    pub(super) fn batch_begun(&self) -> Option<Instant> {
        self.lock().batch_begun
    }

    /// Whether the feed is working through batches, as opposed to starting up or waiting for messages.
    pub(super) fn is_occupied(&self) -> bool {
        let activity = self.lock();
        activity.batch_begun.is_some()
            || activity.last_batch_ended.is_some_and(|ended| clock::since(ended) < IDLE_AFTER)
    }

    /// Records that a message has been handed to the process.
    pub(crate) fn hand_over(&self) {
        self.handed_over.fetch_add(1, Ordering::Relaxed);
        let now = clock::now();
        self.lock().message = Some(MessageInFlight { handed_over: now, heard: now });
    }

    /// Records that the process has written a line. Its message stays in flight.
    pub(crate) fn heard(&self) {
        if let Some(message) = &mut self.lock().message {
            message.heard = clock::now();
        }
    }

    /// Records that no message is in flight any more.
    pub(crate) fn take_back(&self) {
        self.lock().message = None;
    }

    /// How many messages were handed over.
    pub(crate) fn handed_over(&self) -> u64 {
        self.handed_over.load(Ordering::Relaxed)
    }

    /// When the process was handed the message in flight or last wrote a line, whichever is later. `None` if no message
    /// is in flight.
    pub(crate) fn waits_since(&self) -> Option<Instant> {
        self.lock().message.map(|message| message.heard)
    }

    /// How long the process has had its message in flight, if it has one.
    pub(super) fn busy_for(&self) -> Option<Duration> {
        self.lock().message.map(|message| clock::since(message.handed_over))
    }

    fn lock(&self) -> MutexGuard<'_, Activity> {
        self.activity.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
