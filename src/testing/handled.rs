//! What a handler did with one message. Plain values.

use std::time::Duration;

use crate::client::{Body, ErrorBody, Message, MessageKind};

/// The result of [`TestBroker::handle`](super::TestBroker::handle) and [`handle_job`](super::TestBroker::handle_job).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Handled {
    /// What a worker does with the message.
    pub decision: Decision,
    /// The committed replies, in order.
    pub replies: Vec<Message>,
    /// The other messages that arrived in a queue, or became pending, during the call. Those of one dialog are in
    /// order. This includes what a failing handler has sent outside its transaction.
    pub sent: Vec<SentMessage>,
    /// The schedules and delayed messages that were added or changed during the call and still wait, the earliest first.
    pub scheduled: Vec<ScheduledMessage>,
    /// Whether the handler ended the conversation, with or without an error.
    pub ended: bool,
    /// The error with which it ended the conversation.
    pub error: Option<ErrorBody>,
}

/// What a worker does with a message after one call of its handler. The texts are the reasons.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Decision {
    /// The handler succeeded, and its work is committed.
    Done,
    /// The handler failed or panicked. Its work is undone, and the attempt counts.
    Retry(String),
    /// The handler asked for another attempt after this time. Its work is undone.
    RetryAfter(Duration, String),
    /// The handler rejected the message, or could not read it. Its work is undone.
    DeadLetter(String),
}

/// A message to another service.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SentMessage {
    /// The service that it was sent to.
    pub service: String,
    /// The name of its type.
    pub message_type: String,
    /// Its body.
    pub body: Body,
}

/// A message that waits in the database for its time.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScheduledMessage {
    /// The name of its schedule, or `None` for a delayed message.
    pub name: Option<String>,
    /// The expression of a recurring schedule.
    pub cron: Option<String>,
    /// The time from the end of the call until it is due, rounded to seconds.
    pub delay: Duration,
    /// The service that it will be sent to.
    pub service: String,
    /// The name of its type.
    pub message_type: String,
    /// Its body.
    pub body: Body,
}

impl Handled {
    /// `answers` is everything that arrived at the other side of the conversation.
    pub(super) fn new(
        decision: Decision,
        mut answers: Vec<Message>,
        sent: Vec<SentMessage>,
        scheduled: Vec<ScheduledMessage>,
    ) -> Self {
        let ended = answers.iter().any(Message::ends_conversation);
        let error = answers.iter().find_map(|answer| match &answer.kind {
            MessageKind::Error(error) => Some(error.clone()),
            _ => None,
        });
        answers.retain(Message::is_user_message);
        answers.sort_by_key(|reply| reply.sequence_number);
        Self { decision, replies: answers, sent, scheduled, ended, error }
    }
}
