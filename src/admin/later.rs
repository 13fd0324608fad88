//! Lists delayed messages.

use super::Admin;
use super::statements::later as texts;
use crate::client::Result;
use crate::client::values::{Row, SqlDateTime};

/// A delayed message, which is sent when it is due.
pub(crate) struct DelayedMessage {
    pub(crate) due: SqlDateTime,
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) message_type: String,
}

impl Admin<'_> {
    /// The first delayed messages, or those for the services of the queue with this object id.
    pub(crate) async fn delayed_messages_for(
        self,
        queue: Option<i32>,
        limit: u32,
    ) -> Result<Vec<DelayedMessage>> {
        let results = self.session().await?.execute(&texts::delayed_messages(queue, limit)).await?;
        let message = |row: &Row| {
            Ok(DelayedMessage {
                due: row.get("due")?,
                from: row.get("from_service_name")?,
                to: row.get("to_service_name")?,
                message_type: row.get("message_type_name")?,
            })
        };
        let mut messages = results.into_rows().iter().map(message).collect::<Result<Vec<_>>>()?;
        messages.sort_by_key(|message| message.due.to_system_time());
        messages.truncate(limit as usize);
        Ok(messages)
    }
}
