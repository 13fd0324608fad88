//! Which messages the readers of one consumer have in flight.
//!
//! When the server rolls a transaction back, its messages go to the next reader at once, before their attempt is
//! counted. That reader has to wait. Otherwise each reader would try the message, and the fifth rollback would
//! disable the queue.
//!
//! The server cannot see this wait, so it could not break a cycle. A reader therefore never waits with a lock that the
//! holder of a claim needs:
//!
//! - The attempts of a queued message are counted in `ssbroker.attempts`, which needs no conversation group. The next
//!   reader keeps the group while it waits, and so keeps other replicas from the message.
//! - The attempts of a message in a table are counted in its own row. The next reader returns that row before it waits.

use super::location::Location;
use super::shared::Engine;
use crate::client::error::Result;
use crate::client::receive::Batch;
use crate::client::values::{Message, MessageKey};

/// Reserves messages for one reader until it is dropped.
pub(super) struct Claim<'e>(&'e Engine, Vec<MessageKey>);

impl Engine {
    /// Waits until no other reader has any message of the batch. Returns `None` if the batch had to be returned for that.
    pub(super) async fn claim(&self, batch: Batch) -> Result<Option<(Batch, Claim<'_>)>> {
        let location = Location::of(batch.selection());
        // Its lease reserves a work item already.
        let keys = if location.is_item() { Vec::new() } else { first_of_each_conversation(batch.messages()) };
        if self.try_to_reserve(&keys) {
            return Ok(Some((batch, Claim(self, keys))));
        }
        if location == Location::Queue {
            return Ok(Some((batch, self.wait_for_claim(keys).await)));
        }

        batch.give_back().await?;
        // Without this wait, the reader would take the same row again and again.
        drop(self.wait_for_claim(keys).await);
        Ok(None)
    }

    async fn wait_for_claim(&self, keys: Vec<MessageKey>) -> Claim<'_> {
        loop {
            let released = self.released.notified();
            if self.try_to_reserve(&keys) {
                return Claim(self, keys);
            }
            released.await;
        }
    }

    fn try_to_reserve(&self, keys: &[MessageKey]) -> bool {
        let in_flight = &mut self.state().in_flight;
        let are_free = !keys.iter().any(|key| in_flight.contains(key));
        if are_free {
            in_flight.extend(keys);
        }
        are_free
    }
}

pub(super) fn first_of_each_conversation(messages: &[Message]) -> Vec<MessageKey> {
    messages.chunk_by(|left, right| left.conversation == right.conversation).map(|run| run[0].key()).collect()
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
