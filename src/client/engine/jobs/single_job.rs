//! Leases one chosen message as a job, for `TestBroker`. The other messages and jobs of its queue are left alone.

use std::time::Duration;

use super::board::LeasedRow;
use super::lease::Job;
use super::reader::JobReader;
use crate::client::error::Result;
use crate::client::runtime::{Instant, random_uuid};
use crate::client::statements::jobs;
use crate::client::values::{ConversationHandle, Message};

impl JobReader {
    /// Leases the next message of a conversation, as if it had failed `attempts` times.
    pub(crate) async fn lease_next_of(
        &self,
        conversation: ConversationHandle,
        attempts: u32,
    ) -> Result<Option<Job>> {
        let leases = &self.dispatcher.leases;
        let lease = random_uuid();
        let begun = Instant::now();
        let terms = leases.board().terms;

        let statement =
            jobs::lease_conversation(&self.engine.settings.queue, conversation, lease, terms.span);
        let results = self.sessions.get().await?.execute(&statement).await?;
        let Some(row) = results.into_rows().pop() else { return Ok(None) };

        let key = (row.get::<i64>("id")?, lease);
        let message = Message::from_row(row)?;
        leases.board().held.add(key, 0, false, begun);
        leases.needs_renewal.notify_one();

        let row = LeasedRow {
            key,
            bytes: message.body.len(),
            message,
            attempts,
            last_reason: None,
            lost_leases: 0,
            postponements: 0,
            stored_for: Duration::ZERO,
            failing_for: Duration::ZERO,
            waits: false,
            is_shared: None,
        };
        Ok(Some(Job::new(leases, terms, row)))
    }
}
