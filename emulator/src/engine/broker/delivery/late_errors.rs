//! Errors for the sender of a refused message, which arrive a moment after the SEND (M048).
//!
//! Until then the sender's endpoint converses, and what it sends is accepted and held. The moment is over when the
//! request that sent has ended or waits, at the latest after [`ERROR_DELAY`].

use std::time::Duration;

use uuid::Uuid;

use super::failure_texts::DeliveryFailure;
use crate::engine::instance::core::Core;
use crate::engine::instance::statement::Call;
use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::Endpoint;
use crate::engine::state::ids::SessionId;
use crate::value::Timestamp;

/// How long an Error is on its way to a request that goes on.
const ERROR_DELAY: Duration = Duration::from_millis(20);

/// An Error on its way.
#[derive(Debug, Clone)]
pub(crate) struct LateError {
    session: SessionId,
    due: Timestamp,
    handle: Uuid,
    fault: DeliveryFailure,
}

impl LateError {
    /// The session whose message was refused.
    pub(in crate::engine) fn session(&self) -> SessionId {
        self.session
    }
}

impl Tx<'_> {
    /// Tells the sender of a refused message.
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
    /// A request of the session has ended: what it caused and was still on its way has arrived. Gives what is
    /// left of its transaction, as [`Core::xact_state`].
    pub fn end_request(&mut self, call: &Call) -> i8 {
        self.deliver_errors(call.now, |late| late.session == call.session);
        self.xact_state(call.session)
    }

    /// Delivers the errors whose moment is over.
    pub(in crate::engine) fn deliver_due_errors(&mut self, now: Timestamp) {
        self.deliver_errors(now, |late| late.due <= now);
    }

    /// When [`Core::deliver_due_errors`] has something to do.
    pub(in crate::engine) fn late_error_deadline(&self) -> Option<Timestamp> {
        self.broker.late_errors.iter().map(|late| late.due).min()
    }

    /// Delivers those that have arrived.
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
