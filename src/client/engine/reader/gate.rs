//! What a reader does while the last attempt of a message runs alone, or while the readers drain for one (`turns.rs`).

use std::pin::Pin;

use tokio::sync::futures::Notified;

use super::super::turns::Gate;
use super::{Found, Reader};
use crate::client::error::Result;
use crate::client::runtime::Instant;

impl Reader {
    /// Returns the gate. If this reader has received for a drain, that is over, whether it got the last attempt or not.
    pub(super) fn read_gate(&mut self) -> Gate {
        let turns = &mut self.engine.state().turns;
        if std::mem::take(&mut self.has_received_for_drain) {
            turns.end_drain();
            self.engine.changed.notify_waiters();
        }
        turns.gate(Instant::now())
    }

    /// The first reader that finds the consumer drained receives the last attempt. The others wait.
    pub(super) async fn receive_last_attempt(
        &mut self,
        until: Instant,
        changed: Pin<&mut Notified<'_>>,
    ) -> Result<Found> {
        let selection = self.engine.state().last_attempt.take();
        let Some(selection) = selection else { return self.wait_at_gate(Some(until), changed).await };

        self.has_received_for_drain = true;
        Ok(self.try_next(selection, 1).await?.map_or(Found::Missed, Found::Batch))
    }

    /// Waits without a new RECEIVE. One that was abandoned is continued, because it can still lock a group.
    pub(super) async fn wait_at_gate(
        &mut self,
        until: Option<Instant>,
        changed: Pin<&mut Notified<'_>>,
    ) -> Result<Found> {
        if self.is_waiting {
            let found = self.wait_until(until, changed).await?;
            return Ok(if matches!(found, Found::Batch(_)) { found } else { Found::Missed });
        }

        match until {
            Some(until) => drop(tokio::time::timeout_at(until, changed).await),
            None => changed.await,
        }
        Ok(Found::Missed)
    }
}
