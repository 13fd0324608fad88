//! The cause of a dead letter, as `ssbroker.dead_letters` stores it.

/// Why a message became a dead letter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum DeadLetterCause {
    /// All attempts failed.
    Attempts,
    /// The handler rejected the message, so it was not retried.
    Refused,
    /// All scheduled retries failed.
    Retries,
    /// All attempts failed, and the last one took longer than
    /// [`Worker::handler_timeout`](crate::client::Worker::handler_timeout) allows.
    TimedOut,
    /// Its next attempt would have come later than
    /// [`RetrySchedule::with_max_age`](crate::client::RetrySchedule::with_max_age) allows, or it is a reply that came
    /// after its caller had stopped waiting.
    Expired,
    /// The handler never finished. In each attempt its process died, its lease expired or its transaction was doomed.
    Interrupted,
    /// The table holds a cause that this version does not know.
    Other,
    /// It was still unread when its conversation was ended with an error because of another message.
    ConversationEnded,
    /// It was requeued in a database without `ssbroker.retries`, and waits for a consumer of its queue.
    Requeued,
    /// An operator has cancelled the job, as with `ssbroker jobs cancel`. It has not failed.
    Cancelled,
}

impl DeadLetterCause {
    /// The text that the table stores.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Attempts => "attempts",
            Self::Refused => "refused",
            Self::Retries => "retries",
            Self::TimedOut => "timed_out",
            Self::Expired => "expired",
            Self::Interrupted => "interrupted",
            Self::Other => "other",
            Self::ConversationEnded => "conversation_ended",
            Self::Requeued => "requeued",
            Self::Cancelled => "cancelled",
        }
    }

    /// Parses the text that the table stores.
    pub(crate) fn read(text: &str) -> Self {
        let known = [
            Self::Attempts,
            Self::Refused,
            Self::Retries,
            Self::TimedOut,
            Self::Expired,
            Self::Interrupted,
            Self::ConversationEnded,
            Self::Requeued,
            Self::Cancelled,
        ];
        known.into_iter().find(|cause| cause.as_str() == text).unwrap_or(Self::Other)
    }
}
