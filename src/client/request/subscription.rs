//! The registration of one waiter. It is made before the request is sent, so that no reply can arrive too early.

use std::sync::Arc;

use super::outcome::Until;
use super::requester::RequesterState;
use super::waiters::{Notice, Notices, WaiterId};
use crate::client::error::Result;
use crate::client::values::ConversationHandle;

/// The registration of a waiter, which ends when it is dropped.
#[derive(Debug)]
pub(super) struct Subscription {
    pub(super) shared: Arc<RequesterState>,
    pub(super) id: WaiterId,
    pub(super) notices: Notices,
}

impl Subscription {
    /// Subscribes to an existing conversation, or without one for a request that is about to be sent.
    pub(super) fn new(
        shared: Arc<RequesterState>,
        attached: Option<ConversationHandle>,
        until: Until,
    ) -> Result<Self> {
        let (id, notices) = shared.waiters.subscribe(attached, until)?;
        Ok(Self { shared, id, notices })
    }

    /// Records the conversation that the server has returned for the request.
    pub(super) fn learn_conversation(&self, conversation: ConversationHandle) {
        self.shared.waiters.learn_conversation(self.id, conversation);
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.shared.waiters.leave(self.id);
        while let Ok(notice) = self.notices.try_recv() {
            let Notice::Outcome(conversation, outcome) = notice else { continue };
            outcome.log_untaken(conversation);
            if !self.shared.remembers() {
                self.shared.waiters.keep(conversation, outcome);
            }
        }
    }
}
