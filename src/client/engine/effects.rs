//! What the handlers of one batch have done in its transaction, message by message.
//!
//! RECEIVE comes before the handlers' work in the transaction, so returning the unhandled part of a batch to
//! the queue undoes that work too. The engine then receives the handled part again and repeats the recorded
//! statements, without calling the handlers. A handler would have acted the same only if each statement gives
//! the same result as before. Where one does not, that message and the later ones return to the queue.

use std::fmt::Write as _;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex};

use super::lock;
use crate::client::connect::Session;
use crate::client::conversation::{self, guard::EndRule};
use crate::client::error::{Error, Result};
use crate::client::receive::Transaction;
use crate::client::statements::{Argument, Opening, Scope, Statement, consuming};
use crate::client::values::{ConversationHandle, Message, OutgoingMessage, Results, SqlValue};

/// The most bytes of statements and replies that are recorded for one batch.
const MOST_BYTES: usize = 16 << 20;

/// Something that a handler does in the transaction.
#[derive(Debug)]
pub(super) enum Action {
    Run(Statement<'static>),
    Send(ConversationHandle, OutgoingMessage),
    Reply(Reply),
}

/// A message on the conversation of the message that is handled.
#[derive(Debug)]
pub(super) struct Reply {
    conversation: ConversationHandle,
    service: String,
    contract: String,
    message: OutgoingMessage,
}

/// A reply that was not sent because its conversation had ended or failed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Undelivered {
    pub(super) conversation: ConversationHandle,
    /// Whether it is in `ssbroker.unsent`.
    pub(super) is_kept: bool,
}

/// Why the effects of the message at a position could not be applied.
#[derive(Debug)]
pub(super) enum NotApplied {
    /// A repeated statement gave another result, or was not recorded.
    Differs(usize),
    /// The server rejected a deferred reply.
    Rejected(usize, Error),
}

/// The effects of one batch. Each belongs to the position of its message in the batch.
#[derive(Debug, Default)]
pub(crate) struct Effects(Mutex<Recorded>);

#[derive(Debug, Default)]
struct Recorded {
    done: Vec<Done>,
    /// Replies that are sent when the batch is settled.
    deferred: Vec<(usize, Arc<Reply>)>,
    ends: Vec<(usize, ConversationHandle, EndRule)>,
    undelivered: Vec<Undelivered>,
    bytes: usize,
    /// The first position whose actions were too large to record.
    unrecorded: Option<usize>,
    /// The last position whose handler has used the transaction.
    last_writer: Option<usize>,
    ends_with_error: bool,
}

#[derive(Clone, Debug)]
struct Done {
    position: usize,
    action: Arc<Action>,
    /// The fingerprint of the result; `None` if the handler did not wait for it.
    result: Option<u64>,
}

impl Effects {
    /// Performs an action now and records it.
    pub(super) async fn perform(
        &self,
        transaction: &Transaction,
        position: usize,
        action: Action,
    ) -> Result<Results> {
        let action = Arc::new(action);
        let index = lock(&self.0).record(position, &action);
        let result = self.run(transaction, action).await;
        if let Some(index) = index {
            lock(&self.0).done[index].result = Some(fingerprint(&result));
        }
        result
    }

    /// Records a reply that is sent when the batch is settled.
    #[cfg(feature = "activator")]
    pub(super) fn defer(&self, position: usize, reply: Reply) {
        let mut recorded = lock(&self.0);
        recorded.bytes += reply.message.body.len() + size_of::<Reply>();
        recorded.deferred.push((position, Arc::new(reply)));
    }

    /// Requests the end of a conversation on behalf of the message at this position.
    pub(crate) fn request_end(&self, position: usize, conversation: ConversationHandle, rule: EndRule) {
        let mut recorded = lock(&self.0);
        recorded.ends_with_error |= matches!(rule, EndRule::WithError { .. });
        recorded.ends.push((position, conversation, rule));
    }

    /// Whether the batch has to be settled before another message is handled.
    pub(super) fn is_complete(&self) -> bool {
        let recorded = lock(&self.0);
        recorded.ends_with_error || (recorded.bytes >= MOST_BYTES && !recorded.deferred.is_empty())
    }

    /// Whether the handler at this position or a later one has used the transaction.
    pub(super) fn has_written_from(&self, position: usize) -> bool {
        lock(&self.0).last_writer.is_some_and(|last| last >= position)
    }

    /// Whether a handler has sent, or may have sent, a message on this conversation.
    pub(super) fn has_sent_on(&self, conversation: ConversationHandle) -> bool {
        let recorded = lock(&self.0);
        let sends = |done: &Done| match &*done.action {
            Action::Send(on, _) | Action::Reply(Reply { conversation: on, .. }) => *on == conversation,
            Action::Run(_) => false,
        };
        recorded.unrecorded.is_some()
            || recorded.done.iter().any(sends)
            || recorded.deferred.iter().any(|(_, reply)| reply.conversation == conversation)
    }

    /// The ends that the first `count` messages requested.
    pub(super) fn ends(&self, count: usize) -> Vec<(usize, ConversationHandle, EndRule)> {
        lock(&self.0).ends.iter().filter(|(position, ..)| *position < count).cloned().collect()
    }

    pub(super) fn take_undelivered(&self) -> Vec<Undelivered> {
        std::mem::take(&mut lock(&self.0).undelivered)
    }

    /// Repeats the actions of the first `count` messages after they were undone.
    pub(super) async fn repeat(&self, transaction: &Transaction, count: usize) -> Result<Option<NotApplied>> {
        let (done, unrecorded) = {
            let mut recorded = lock(&self.0);
            recorded.undelivered.clear();
            (recorded.done.clone(), recorded.unrecorded)
        };
        if let Some(position) = unrecorded.filter(|position| *position < count) {
            return Ok(Some(NotApplied::Differs(position)));
        }
        for Done { position, action, result } in done.into_iter().filter(|done| done.position < count) {
            let repeated = self.run(transaction, action).await;
            if transaction.is_over() || repeated.as_ref().is_err_and(Error::is_connection_lost) {
                return repeated.map(|_| Some(NotApplied::Differs(position)));
            }
            if result != Some(fingerprint(&repeated)) {
                return Ok(Some(NotApplied::Differs(position)));
            }
        }
        Ok(None)
    }

    /// Sends the deferred replies of the first `count` messages. Those on one conversation share requests.
    pub(super) async fn send_deferred(
        &self,
        transaction: &Transaction,
        count: usize,
    ) -> Result<Option<NotApplied>> {
        let mut replies = lock(&self.0).deferred.clone();
        replies.retain(|(position, _)| *position < count);
        if replies.is_empty() {
            return Ok(None);
        }
        let sent = transaction.on_session(move |session| Box::pin(send_replies(session, replies))).await?;
        Ok(sent.map(|undelivered| lock(&self.0).undelivered.extend(undelivered)).err())
    }

    async fn run(&self, transaction: &Transaction, action: Arc<Action>) -> Result<Results> {
        let (results, undelivered) =
            transaction.on_session(move |session| Box::pin(async move { action.run(session).await })).await?;
        lock(&self.0).undelivered.extend(undelivered);
        Ok(results)
    }
}

impl Recorded {
    /// Returns the index of the new entry, or `None` if the limit is reached.
    fn record(&mut self, position: usize, action: &Arc<Action>) -> Option<usize> {
        self.last_writer = Some(position);
        self.bytes += action.bytes();
        if self.bytes > MOST_BYTES {
            self.unrecorded.get_or_insert(position);
            return None;
        }
        self.done.push(Done { position, action: Arc::clone(action), result: None });
        Some(self.done.len() - 1)
    }
}

impl Action {
    async fn run(&self, session: &mut Session) -> Result<(Results, Option<Undelivered>)> {
        let undelivered = match self {
            Self::Run(statement) => return Ok((session.execute(statement).await?, None)),
            Self::Send(conversation, message) => {
                conversation::send(session, Scope::Joined, *conversation, message).await.map(|()| None)?
            }
            Self::Reply(reply) => {
                match conversation::send(session, Scope::Joined, reply.conversation, &reply.message).await {
                    Err(error) if error.dialog_is_over() => Some(reply.keep(session, &error).await?),
                    sent => sent.map(|()| None)?,
                }
            }
        };
        Ok((Results::default(), undelivered))
    }

    fn bytes(&self) -> usize {
        let value_bytes = |value: &Argument<'_>| match value {
            Argument::Value(SqlValue::Text(text)) => text.len(),
            Argument::Value(SqlValue::Bytes(bytes)) => bytes.len(),
            _ => size_of::<SqlValue>(),
        };
        size_of::<Self>()
            + match self {
                Self::Run(statement) => {
                    let values = statement.parameters().iter().map(|parameter| value_bytes(&parameter.value));
                    statement.text().len() + values.sum::<usize>()
                }
                Self::Send(_, message) | Self::Reply(Reply { message, .. }) => message.body.len(),
            }
    }
}

impl Reply {
    pub(super) fn to(received: &Message, message: OutgoingMessage) -> Self {
        let (service, contract) = (received.service.clone(), received.contract.clone());
        Self { conversation: received.conversation, service, contract, message }
    }

    async fn keep(&self, session: &mut Session, error: &Error) -> Result<Undelivered> {
        let code = error.server_number().and_then(|number| i32::try_from(number).ok());
        let origin = (self.service.as_str(), self.contract.as_str());
        let statement = consuming::keep_undelivered_reply(self.conversation, origin, &self.message, code);
        let results = session.execute(&statement).await?;
        let is_kept = results.first_row().map(|row| row.get::<i32>("kept")).transpose()? == Some(1);
        Ok(Undelivered { conversation: self.conversation, is_kept })
    }
}

async fn send_replies(
    session: &mut Session,
    replies: Vec<(usize, Arc<Reply>)>,
) -> Result<Result<Vec<Undelivered>, NotApplied>> {
    let mut undelivered = Vec::new();
    for run in replies.chunk_by(|left, right| left.1.conversation == right.1.conversation) {
        for (position, reply) in run {
            if let Err(too_large) = conversation::check_bodies(session, [&reply.message]) {
                return Ok(Err(NotApplied::Rejected(*position, too_large)));
            }
        }
        let messages: Vec<&OutgoingMessage> = run.iter().map(|(_, reply)| &reply.message).collect();
        let opening = Opening::Existing(run[0].1.conversation);
        let answer = conversation::send_many(session, Scope::Joined, opening, &messages).await?;
        let is_rolled_back = answer.rolled_back;
        let errors = answer.outcomes.into_iter().zip(run);
        let mut errors: Vec<_> =
            errors.filter_map(|(outcome, reply)| Some((outcome.into_result().err()?, reply))).collect();
        if is_rolled_back {
            // All replies have failed. The one at fault is the one with an error from the server.
            errors.sort_by_key(|(error, _)| error.server().is_none());
        }
        for (error, (position, reply)) in errors {
            if is_rolled_back || !error.dialog_is_over() {
                return Ok(Err(NotApplied::Rejected(*position, error)));
            }
            undelivered.push(reply.keep(session, &error).await?);
        }
    }
    Ok(Ok(undelivered))
}

/// A hash of everything that a handler can learn from a result.
fn fingerprint(result: &Result<Results>) -> u64 {
    let (mut hasher, mut scratch) = (DefaultHasher::new(), String::new());
    match result {
        Err(error) => (error.kind(), error.server_number()).hash(&mut hasher),
        Ok(results) => {
            results.row_counts().hash(&mut hasher);
            for set in results.sets() {
                set.rows().len().hash(&mut hasher);
                for value in set.rows().iter().flat_map(|row| row.values()) {
                    match value {
                        SqlValue::Text(text) => text.hash(&mut hasher),
                        SqlValue::Bytes(bytes) => bytes.hash(&mut hasher),
                        other => {
                            scratch.clear();
                            // Writing to a string cannot fail.
                            let _ = write!(scratch, "{other:?}");
                            scratch.hash(&mut hasher);
                        }
                    }
                }
            }
        }
    }
    hasher.finish()
}
