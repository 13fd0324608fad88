//! Injects a broker error into a conversation at a test's request. No statement could cause this fault.
//!
//! The error is then handled like any other broker error. This module is independent of why it was requested.

use uuid::Uuid;

use crate::engine::broker::delivery::failure_texts::DeliveryFailure;
use crate::engine::instance::core::Core;
use crate::engine::instance::statement::Call;
use crate::engine::state::ids::SessionId;
use crate::value::Timestamp;

impl Core {
    /// Fails the conversation at this endpoint with a broker error, as if the peer's broker had sent it (spec 4.5).
    /// `number` is the number in `sys.messages`; the Error message carries it negated. Returns whether the endpoint
    /// exists.
    pub(crate) fn fail_conversation(
        &mut self,
        handle: Uuid,
        number: u32,
        text: &str,
        now: Timestamp,
    ) -> bool {
        let Some(database) = self.state().endpoints.get(handle).map(|endpoint| endpoint.database) else {
            return false;
        };
        let code = -i32::try_from(number).unwrap_or(i32::MAX);
        let fault = DeliveryFailure { code, text: text.to_owned() };
        self.in_background(database, now, |tx| {
            tx.fail(handle, &fault);
            tx.retry_transmission();
        });
        self.settle(&Call { session: SessionId::SYSTEM, now }, true);
        self.collect_wakes();
        true
    }
}
