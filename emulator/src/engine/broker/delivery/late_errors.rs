//! Errors for the sender of a rejected message. They arrive shortly after the SEND (M048).
//!
//! Until the Error arrives, the sender's endpoint stays in the conversing state, and further messages are accepted and
//! held. The Error arrives when the sending request ends or starts to wait, or after [`ERROR_DELAY`] at the latest.

use std::time::Duration;

use uuid::Uuid;

use super::failure_texts::DeliveryFailure;
use crate::engine::instance::core::Core;
use crate::engine::instance::statement::Call;
use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::Endpoint;
use crate::engine::state::ids::SessionId;
use crate::value::Timestamp;

/// How long an Error is delayed if the request keeps running.
const ERROR_DELAY: Duration = Duration::from_millis(20);

/// An Error that has not been delivered yet.
#[derive(Debug, Clone)]
pub(crate) struct LateError {
    session: SessionId,
    due: Timestamp,
    handle: Uuid,
    fault: DeliveryFailure,
}

impl LateError {
    /// The session whose message was rejected.
    pub(in crate::engine) fn session(&self) -> SessionId {
        self.session
    }
}

impl Tx<'_> {
    /// Notifies the sender of a rejected message.
    pub(super) fn refuse(&mut self, sender: &Endpoint, fault: DeliveryFailure) {
        let session = self.call().session;
        if session == SessionId::SYSTEM {
            self.fail(sender.handle, &fault);
        } else {
            let due = self.now().plus(ERROR_DELAY);
            let late = LateError { session, due, handle: sender.handle, fault };
            self.core.broker.late_errors.push(late);
        }
    }
}

impl Core {
    /// Ends a request of the session and delivers the pending errors that it caused. Returns the state of its
    /// transaction, as [`Core::xact_state`] does.
    pub(crate) fn end_request(&mut self, call: &Call) -> i8 {
        self.deliver_errors(call.now, |late| late.session == call.session);
        self.xact_state(call.session)
    }

    /// Delivers the errors that are due.
    pub(in crate::engine) fn deliver_due_errors(&mut self, now: Timestamp) {
        self.deliver_errors(now, |late| late.due <= now);
    }

    /// When [`Core::deliver_due_errors`] has something to do.
    pub(in crate::engine) fn late_error_deadline(&self) -> Option<Timestamp> {
        self.broker.late_errors.iter().map(|late| late.due).min()
    }

    /// Delivers the errors for which `has_arrived` returns true.
    pub(in crate::engine) fn deliver_errors(
        &mut self,
        now: Timestamp,
        has_arrived: impl Fn(&LateError) -> bool,
    ) {
        if self.broker.late_errors.is_empty() {
            return;
        }
        let late = std::mem::take(&mut self.broker.late_errors);
        let (arrived, rest): (Vec<_>, Vec<_>) = late.into_iter().partition(has_arrived);
        self.broker.late_errors = rest;
        for LateError { handle, fault, .. } in arrived {
            if let Some(database) = self.state.endpoints.get(handle).map(|sender| sender.database) {
                self.in_background(database, now, |tx| tx.fail(handle, &fault));
            }
        }
    }
}
