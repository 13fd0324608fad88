//! Which messages the readers of one consumer have in flight.
//!
//! When the server rolls a transaction back, its messages go to the next reader at once, before their attempt is
//! counted. That reader has to wait. Otherwise each reader would try the message, and the fifth rollback would
//! disable the queue.

use super::shared::Engine;
use crate::client::values::{Message, MessageKey};

/// Reserves messages for one reader until it is dropped.
pub(super) struct Claim<'e>(&'e Engine, Vec<MessageKey>);

impl Engine {
    /// Waits until no other reader has any of these messages.
    pub(super) async fn claim(&self, messages: &[Message]) -> Claim<'_> {
        let conversations = messages.chunk_by(|left, right| left.conversation == right.conversation);
        let firsts: Vec<_> = conversations.map(|run| run[0].key()).collect();
        loop {
            let released = self.released.notified();
            {
                let in_flight = &mut self.state().in_flight;
                if !firsts.iter().any(|first| in_flight.contains(first)) {
                    in_flight.extend(&firsts);
                    return Claim(self, firsts);
                }
            }
            released.await;
        }
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        let Self(engine, firsts) = self;
        let in_flight = &mut engine.state().in_flight;
        for first in firsts.iter() {
            in_flight.remove(first);
        }
        engine.released.notify_waiters();
    }
}
