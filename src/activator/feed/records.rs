//! Records what happens to messages, the same way for feed-mode handlers and HTTP endpoints: in the deliveries
//! file, in the status and in the log.

use super::FeedResources;
use crate::activator::monitoring::status::FeedProgress;
use crate::activator::text::lines::{readable, readable_reason};
use crate::client::engine::{DeliveryRef, FailedAttempt, FailureKind, LikelyCause, Outcome};
use crate::client::{Message, MessageKind};
use std::sync::PoisonError;

impl FeedResources {
    /// Records that a message is handed over, and returns the number of this attempt.
    pub(crate) fn begin_attempt(&self, delivery: &DeliveryRef<'_>) -> u32 {
        let (attempt, noted) = self.deliveries.begin(delivery.message, delivery.attempt - 1);
        if let Err(error) = noted {
            tracing::error!(target: "activator", "cannot record a delivery: {error}");
        }
        attempt
    }

    /// Records that the handler has not read a message, so its next delivery has the same attempt number.
    pub(super) fn cancel_attempt(&self, message: &Message) {
        if let Err(error) = self.deliveries.cancel(message) {
            tracing::warn!(target: "activator", "cannot write the deliveries file: {error}");
        }
    }

    /// Logs that a body is passed on as binary data, once for each application.
    pub(crate) fn warn_of_unreadable_body(&self, app: &str) {
        let mut warned = self.warned_of_encoding.lock().unwrap_or_else(PoisonError::into_inner);
        if warned.insert(app.to_owned()) {
            tracing::warn!(
                target: "activator", app,
                "a body for {app} cannot be read as text, so its handler gets binary data; set `encoding` to that of the \
                 sender, such as \"windows-1252\" for varchar or \"utf-16\" for nvarchar, to \"utf-8\" for XML in UTF-8 that \
                 declares a code page, or to \"bytes\" if the bodies are binary"
            );
        }
    }

    /// How many attempts of a message have failed on this machine.
    pub(crate) fn failures(&self, message: &Message) -> u32 {
        self.deliveries.failures(message)
    }

    /// Records the outcome of a batch. `is_delivered` says which messages count as handled, and `is_blameless` holds
    /// the result of [`is_blameless`] for the last attempt.
    pub(crate) fn record(
        &self,
        outcome: &Outcome<'_>,
        progress: &FeedProgress,
        is_blameless: bool,
        is_delivered: impl Fn(&Message) -> bool,
    ) {
        let (committed, handled) =
            if outcome.is_unknown { (0, 0) } else { (outcome.committed, outcome.handled) };

        let failed = outcome.failed.as_ref();
        let counted = failed.filter(|failed| failed.is_counted && failed.is_retried);
        let recorded = counted.map_or(Ok(()), |failed| self.deliveries.fail(failed.message));
        if let Err(error) = recorded.and(self.deliveries.settle(&outcome.messages[..committed])) {
            tracing::warn!(target: "activator", "cannot write the deliveries file: {error}");
        }

        let handled = outcome.messages[..handled].iter().filter(|message| is_delivered(message)).count();
        progress.handled(handled as u64);
        if let Some(failed) = failed.filter(|_| !is_blameless) {
            progress.failed(failed.message.key(), failed.reason);
        }
        if failed.is_some_and(|failed| failed.is_retried) {
            progress.retried();
        }

        if outcome.dead_letters > 0 {
            let reason =
                failed.map_or("the handler ended a conversation with an error", |failed| failed.reason);
            progress.dead_lettered(outcome.dead_letters, &readable_reason(reason));
        }
    }
}

/// Whether an attempt says nothing against the handler, which has rejected or postponed the message or has not had it.
pub(crate) fn is_blameless(attempt: &FailedAttempt) -> bool {
    matches!(
        (attempt.kind, attempt.likely_cause),
        (FailureKind::NotNow | FailureKind::Refused, _) | (FailureKind::RetryAfter(_), LikelyCause::None)
    )
}

/// Logs and stores a message that no handler gets, if it is an Error message.
pub(crate) fn keep_broker_error(app: &str, delivery: &DeliveryRef<'_>) {
    let message = delivery.message;
    if let MessageKind::Error(error) = &message.kind {
        delivery.scope.keep_error();
        let conversation = tracing::field::display(message.conversation);
        let description = readable(error.description.as_bytes());
        tracing::warn!(target: "activator", app, %conversation, "a conversation failed: error {}, {description}", error.code);
    }
}
