//! The positions of a received message's columns, found once for each result set.

use crate::client::error::Result;
use crate::client::values::rows::ColumnIndex as _;

/// The positions of the columns that a message is made of.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MessageColumns {
    pub(super) conversation: usize,
    pub(super) group: usize,
    pub(super) sequence_number: usize,
    pub(super) service: usize,
    pub(super) contract: usize,
    pub(super) message_type: usize,
    pub(super) enqueued_at: usize,
    pub(super) priority: usize,
    pub(super) body: usize,
}

impl MessageColumns {
    /// Finds them by their names.
    pub(crate) fn of(columns: &[String]) -> Result<Self> {
        Ok(Self {
            body: "message_body".position(columns)?,
            message_type: "message_type_name".position(columns)?,
            conversation: "conversation_handle".position(columns)?,
            group: "conversation_group_id".position(columns)?,
            sequence_number: "message_sequence_number".position(columns)?,
            service: "service_name".position(columns)?,
            contract: "service_contract_name".position(columns)?,
            enqueued_at: "message_enqueue_time".position(columns)?,
            priority: "priority".position(columns)?,
        })
    }
}
