//! The T-SQL of [`Admin`](super::Admin). It follows the rules of `src/client/statements/README.md`.

pub(crate) mod activator_checks;
pub(crate) mod containing;
pub(crate) mod destinations;
pub(crate) mod disabled_queues;
#[cfg(test)]
pub(crate) mod examples;
pub(crate) mod handler_runs;
pub(crate) mod job_control;
pub(crate) mod later;
pub(crate) mod leases;
pub(crate) mod notification_queue;
pub(crate) mod places;
pub(crate) mod queue_work;
pub(crate) mod queues;
pub(crate) mod repairs;
pub(crate) mod search;
pub(crate) mod selected;
pub(crate) mod selector;
pub(crate) mod send_procedure;
mod spellings;
pub(crate) mod stored_messages;

use std::time::Duration;

use crate::client::SqlValue;
use crate::client::statements::{Argument, Statement};

/// How long an operator's change waits for a lock.
const CHANGE_LOCK_TIMEOUT: Duration = Duration::from_secs(5);

impl Statement<'_> {
    /// Adds a parameter that may be NULL.
    fn bind_value(
        self,
        name: &'static str,
        declaration: &'static str,
        value: Option<impl Into<SqlValue>>,
    ) -> Self {
        self.bind(name, declaration, Argument::Value(value.map_or(SqlValue::Null, Into::into)))
    }

    /// Adds `@queue`, a quoted name.
    fn bind_queue_name(self, queue: &str) -> Self {
        self.bind_value("@queue", "nvarchar(300)", Some(queue))
    }

    fn bind_limit(self, limit: u32) -> Self {
        self.bind_int("@limit", i32::try_from(limit).unwrap_or(i32::MAX))
    }

    /// Adds `@count`, and `@ids` with 8 bytes for each.
    fn bind_ids(self, ids: &[i64]) -> Self {
        self.bind_length(ids.len()).bind_binary("@ids", ids.iter().flat_map(|id| id.to_be_bytes()).collect())
    }
}
