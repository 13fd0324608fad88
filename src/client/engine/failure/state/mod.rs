//! The one owner of what a consumer knows about failures. Pure: the time and the jitter are passed in.
//!
//! The engine reports what has happened, and gets a verdict or an answer. It never sees the trackers behind those.
//!
//! | File | The engine reports or asks |
//! |---|---|
//! | `admission.rs` | which messages may be handled now, and which have to wait |
//! | `attempts.rs` | how often a message has failed, here and in other processes |
//! | `outcomes.rs` | that a message of a batch has failed, has succeeded or was committed |
//! | `jobs.rs` | that a job has failed or succeeded |
//! | `kept.rs` | that a message stays because no dead letter can be stored |
//!
//! This file has the state, and its description for logs and health checks.

mod admission;
mod attempts;
mod jobs;
mod kept;
mod outcomes;
#[cfg(test)]
mod tests;

use super::super::settings::EngineSettings;
use super::crashed_batches::CrashedBatches;
use super::deferrals::Deferrals;
use super::failed_messages::{Blocker, FailedMessages};
use super::last_attempt::LastAttempts;
use super::lost_transactions::{LostTransactions, RepeatedMessage};
use super::outage::Outage;
use super::rollbacks::Rollbacks;
use super::slowdown::Slowdown;
use super::young_failures::YoungFailures;
use crate::client::runtime::Instant;
use crate::client::values::MessageKey;
pub(crate) use admission::NextItem;
pub(crate) use outcomes::{Counts, FailureReport, Grounds, Judgement, Pause, Recovery, Rollback};

#[derive(Debug)]
pub(crate) struct FailureState {
    settings: EngineSettings,
    failed: FailedMessages,
    outage: Outage,
    young_failures: YoungFailures,
    last_attempts: LastAttempts,
    rollbacks: Rollbacks,
    deferrals: Deferrals,
    crashed_batches: CrashedBatches,
    lost_transactions: LostTransactions,
    slowdown: Slowdown,
    /// The latest start of a job that has succeeded. Its end says less, because an application that is shutting down
    /// still finishes its running jobs.
    last_good_start: Option<Instant>,
    /// Whether a requeued letter has failed in a pause that has outlasted `outage_patience`, and none has succeeded since.
    have_letters_stalled: bool,
}

impl FailureState {
    pub(crate) fn new(settings: EngineSettings) -> Self {
        Self {
            settings,
            failed: FailedMessages::default(),
            outage: Outage::default(),
            young_failures: YoungFailures::default(),
            last_attempts: LastAttempts::default(),
            rollbacks: Rollbacks::default(),
            deferrals: Deferrals::default(),
            crashed_batches: CrashedBatches::default(),
            lost_transactions: LostTransactions::default(),
            slowdown: Slowdown::default(),
            last_good_start: None,
            have_letters_stalled: false,
        }
    }

    /// Whether different messages have failed in a row, so that handlers are called only for probes.
    pub(crate) fn is_paused(&self) -> bool {
        self.outage.is_paused()
    }

    /// The last failure, if a dependency of the handler is blamed for it.
    pub(crate) fn pause_reason(&self, now: Instant) -> Option<&str> {
        self.outage.reason().or(self.slowdown.reason(now))
    }

    /// The messages that block their conversations, in the order of their first failure.
    pub(crate) fn blockers(&self, now: Instant) -> impl Iterator<Item = Blocker> {
        self.failed.blockers(now)
    }

    /// How many messages wait on the queue for their next attempt.
    pub(crate) fn deferred_messages(&self, now: Instant) -> usize {
        self.deferrals.active(now)
    }

    /// A message whose transaction keeps losing its connection, if there is one.
    pub(crate) fn repeated_message(
        &self,
        is_in_flight: impl Fn(&MessageKey) -> bool,
        now: Instant,
    ) -> Option<RepeatedMessage> {
        self.lost_transactions.worst(is_in_flight, now)
    }
}
