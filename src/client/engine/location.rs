//! Where a message is while a consumer handles it.

use uuid::Uuid;

use crate::client::statements::Selection;

/// The queue or table that a message was taken from, and to which it returns if it fails.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Location {
    #[default]
    Queue,
    /// A dead letter that was requeued in a database without `ssbroker.retries`.
    Requeued,
    /// A row of `ssbroker.retries`.
    Retry,
    /// A job that an ordered consumer works off.
    LeftJob,
    /// The item of a long worker, under this lease.
    Item { id: i64, lease: Uuid },
    /// A job of a consumer that runs jobs. It is never part of a batch.
    Job,
}

impl Location {
    pub(super) fn of(selection: Selection) -> Self {
        match selection {
            Selection::NextGroup
            | Selection::Conversation(_)
            | Selection::Group(_)
            | Selection::UnlockedGroup(_)
            | Selection::Listed => Self::Queue,
            Selection::Requeued => Self::Requeued,
            Selection::DueRetries => Self::Retry,
            Selection::LeftJobs => Self::LeftJob,
            Selection::WorkItem { id, lease } => Self::Item { id, lease },
        }
    }

    /// Whether the message's own row holds its attempts, rather than memory and `ssbroker.attempts`.
    pub(super) fn has_attempts_in_row(self) -> bool {
        !matches!(self, Self::Queue | Self::Requeued)
    }

    pub(super) fn is_item(self) -> bool {
        matches!(self, Self::Item { .. })
    }
}
