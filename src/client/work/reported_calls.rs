//! Tells the activator about the calls of a launched worker's handlers, and about their outcomes.

use super::control::Control;
use super::settings::Settings;
use crate::client::engine::{FailureKind, Outcome};
use crate::client::report::{InFlight, ReportWriter};
use crate::client::values::Message;

/// The calls for one batch or job, which is in flight until this is dropped.
pub(super) struct ReportedCalls<'a> {
    report: &'a ReportWriter,
    in_flight: InFlight<'a>,
    /// How many messages, from the first, have been handed over.
    count: usize,
    /// Whether the last of them has failed in a way that says nothing against the handler, such as a rejection.
    is_blameless: bool,
}

impl<'a> ReportedCalls<'a> {
    pub(super) fn new(report: &'a ReportWriter) -> Self {
        Self { report, in_flight: report.begin_work(), count: 0, is_blameless: false }
    }

    /// Records that the next message is handed to its handler.
    pub(super) fn begin_call(&mut self) {
        if self.count == 0 {
            self.report.called();
        }
        self.in_flight.begin_call();
        self.count += 1;
    }

    /// Records that this call has failed. Healthy handlers postpone messages too, so that counts against the handler only
    /// while an ordered worker assumes an outage.
    pub(super) fn call_failed(&mut self, failure: FailureKind, settings: &Settings, control: &Control) {
        let has_paused = || control.engine.get().is_some_and(|engine| engine.health().is_paused);
        self.is_blameless = match failure {
            FailureKind::Error | FailureKind::TimedOut => false,
            FailureKind::RetryAfter(_) => settings.runs_jobs || !has_paused(),
            _ => true,
        };
    }

    /// Reports the outcome, and not what the handlers have returned, because their deferred statements can still fail.
    pub(super) fn settled(&self, outcome: &Outcome<'_>) {
        let mut handled = outcome.messages.iter().take(outcome.handled);
        if !outcome.is_unknown && handled.any(Message::is_user_message) {
            self.report.handled();
        }

        // A message that has used up its attempts in other processes fails without a call.
        let was_called = |key| outcome.messages.iter().take(self.count).any(|message| message.key() == key);
        if let Some(failed) = &outcome.failed
            && !self.is_blameless
            && was_called(failed.message.key())
        {
            self.report.failed(failed.message.key(), failed.reason);
        }
    }
}
