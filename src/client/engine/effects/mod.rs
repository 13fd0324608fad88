//! Records the actions of a batch's handlers in its transaction, message by message.
//!
//! RECEIVE comes before the handlers' work in the transaction, so returning the unhandled part of a batch to
//! the queue undoes that work too. The engine then receives the handled part again and repeats what it has recorded,
//! without calling the handlers.
//!
//! By default only replies are repeated, because the first statement that a handler runs ends the batch after its
//! message. If the user has enabled shared transactions, statements are repeated too. That is valid only if each
//! statement returns the same result as before, because the handler might otherwise have acted differently. If a result
//! differs, that message and the later ones return to the queue.
//!
//! A deferred reply is only recorded. It is sent before the next action that runs, or when the batch is settled,
//! so the server sees everything in the order in which the handlers did it. `statements.rs` does the same for deferred
//! statements.

mod action;
mod statements;

use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex};

use super::failure::is_transient;
use super::forwarded::Forwarded;
use super::lock;
use super::replies::{self, Reply, SentTogether, Undelivered};
use crate::client::connect::Session;
use crate::client::conversation::guard::EndRule;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::receive::{Shortener, Transaction};
use crate::client::statements::may_send;
use crate::client::values::{ConversationHandle, Results};
pub(super) use action::Action;
use action::fingerprint;
use statements::DeferredStatements;
pub(super) use statements::FailedStatement;

/// The most bytes of statements and replies that are recorded for one batch.
const MAX_BYTES: usize = 16 << 20;

/// Why the effects of the message at a position could not be applied.
#[derive(Debug)]
pub(super) enum NotApplied {
    /// A repeated statement gave another result, or was not recorded.
    Differs(usize),
    /// The server rejected a deferred reply.
    Rejected(usize, Error),
    Failed(FailedStatement),
}

/// Whether the first statement of a handler has ended a batch of several messages.
#[derive(Debug, Default)]
enum Isolation {
    /// The batch has one message, or its messages may share their transaction.
    #[default]
    NotNeeded,
    Pending(Shortener),
    /// How many messages the transaction has kept. That is 0 if another message has overtaken them.
    Done(Result<usize>),
}

/// The effects of one batch. Each belongs to the position of its message in the batch.
#[derive(Debug, Default)]
pub(crate) struct Effects(Mutex<Recorded>);

#[derive(Debug, Default)]
struct Recorded {
    done: Vec<Done>,
    /// The deferred replies, each with the position of its message.
    deferred: Vec<(usize, Arc<Reply>)>,
    /// How many of them have been sent.
    sent: usize,
    /// The first of them that the server rejected.
    rejected: Option<(usize, Error)>,
    statements: DeferredStatements,
    ends: Vec<(usize, ConversationHandle, EndRule)>,
    /// The positions of the Error messages that no code of the user has had.
    unhandled_errors: Vec<usize>,
    undelivered: Vec<Undelivered>,
    bytes: usize,
    /// The first position whose actions were too large to record.
    unrecorded: Option<usize>,
    /// The last position whose handler has used the transaction.
    last_writer: Option<usize>,
    /// How many actions have begun without their handler having seen the result.
    unfinished: usize,
    ends_with_error: bool,
    forwarded: Forwarded,
    isolation: Isolation,
    /// The actions that ran while the isolation was pending, each with the number of deferred replies before it.
    applied_early: Vec<(usize, Arc<Action>)>,
    runs_statements: bool,
    /// Whether the last action has failed with a transient error.
    ends_with_transient: bool,
    /// The position whose handler has last run a statement on the session.
    session_user: Option<usize>,
    /// Whether a deferred statement, or any statement of a job, may have sent a message.
    may_have_sent: bool,
}

/// How many replies and statements had been deferred before an action.
#[derive(Clone, Copy, Debug)]
struct DeferredBefore {
    replies: usize,
    statements: usize,
}

#[derive(Clone, Debug)]
struct Done {
    position: usize,
    action: Arc<Action>,
    deferred: DeferredBefore,
    /// The fingerprint of the result; `None` if the handler did not wait for it.
    result: Option<u64>,
}

impl Effects {
    /// Makes the first statement that a handler runs return the later messages of the batch to the queue.
    pub(super) fn isolate_statements(&self, shortener: Shortener) {
        lock(&self.0).isolation = Isolation::Pending(shortener);
    }

    /// Whether a statement has ended the batch, or is about to.
    pub(super) fn is_isolating(&self) -> bool {
        let recorded = lock(&self.0);
        recorded.runs_statements && !matches!(recorded.isolation, Isolation::NotNeeded)
    }

    /// How many messages the transaction still holds, if a statement has ended the batch.
    pub(super) fn take_isolated(&self) -> Option<Result<usize>> {
        match std::mem::take(&mut lock(&self.0).isolation) {
            Isolation::Done(kept) => Some(kept),
            _ => None,
        }
    }

    /// Whether the last action failed with a transient error such as a deadlock, however the handler dealt with it.
    pub(super) fn ends_with_transient(&self) -> bool {
        lock(&self.0).ends_with_transient
    }

    /// Performs an action now and records it.
    pub(super) async fn perform(
        self: &Arc<Self>,
        transaction: &Transaction,
        position: usize,
        action: Action,
    ) -> Result<Results> {
        let action = Arc::new(action);
        let (index, deferred) = {
            let mut recorded = lock(&self.0);
            recorded.unfinished += 1;
            (recorded.record(position, &action), recorded.deferred_so_far())
        };
        let result = self.run(transaction, position, deferred, action).await;

        let mut recorded = lock(&self.0);
        recorded.unfinished -= 1;
        if let Some(index) = index {
            recorded.done[index].result = Some(fingerprint(&result));
        }
        result
    }

    /// Whether an action may still be running, because a handler has not waited for it.
    pub(super) fn has_unfinished(&self) -> bool {
        lock(&self.0).unfinished > 0
    }

    /// Performs an action of a job. It is never repeated, and the deferred replies wait for the commit.
    pub(super) async fn perform_alone(
        self: &Arc<Self>,
        transaction: &Transaction,
        action: Action,
    ) -> Result<Results> {
        if let Action::Run(statement) = &action {
            lock(&self.0).may_have_sent |= may_send(statement.text());
        }
        let effects = Arc::clone(self);
        let deferred = lock(&self.0).statements.len();
        let result = transaction
            .on_session(move |session| {
                Box::pin(async move {
                    effects.prepare_session(session, 0, deferred).await?;
                    action.run(session).await
                })
            })
            .await;
        lock(&self.0).ends_with_transient = result.as_ref().is_err_and(is_transient);
        result.map(|(results, _)| results).map_err(|error| match error.kind() {
            ErrorKind::Timeout => error.during("a statement exceeded the worker's `statement_timeout`"),
            _ => error,
        })
    }

    /// All deferred replies.
    pub(super) fn deferred(&self) -> Vec<Arc<Reply>> {
        lock(&self.0).deferred.iter().map(|(_, reply)| Arc::clone(reply)).collect()
    }

    /// Whether no handler has deferred a statement, has sent a message or has tried to.
    pub(super) fn is_empty(&self) -> bool {
        let recorded = lock(&self.0);
        recorded.deferred.is_empty()
            && recorded.statements.len() == 0
            && recorded.forwarded.first(usize::MAX).is_ok_and(|sent| sent.is_empty())
    }

    /// Records a reply that is sent later, together with others.
    pub(super) fn defer(&self, position: usize, reply: Reply) {
        let mut recorded = lock(&self.0);
        recorded.bytes += reply.message.body.len() + size_of::<Reply>();
        recorded.deferred.push((position, Arc::new(reply)));
    }

    /// Whether a reply of this size can be deferred without exceeding the limit of what is recorded.
    pub(super) fn has_room_for(&self, bytes: usize) -> bool {
        lock(&self.0).bytes + bytes < MAX_BYTES
    }

    /// The deferred statement or reply that the server has rejected, if any.
    pub(super) fn take_rejected(&self) -> Option<NotApplied> {
        let statement = self.take_failed_statement().map(NotApplied::Failed);
        let reply = lock(&self.0).rejected.take();
        statement.or(reply.map(|(position, error)| NotApplied::Rejected(position, error)))
    }

    /// Requests the end of a conversation on behalf of the message at this position.
    pub(crate) fn request_end(&self, position: usize, conversation: ConversationHandle, rule: EndRule) {
        let mut recorded = lock(&self.0);
        recorded.ends_with_error |= matches!(rule, EndRule::WithError { .. });
        recorded.ends.push((position, conversation, rule));
    }

    /// Records whether the Error message at this position is to be stored.
    pub(super) fn set_keeps_error(&self, position: usize, keeps: bool) {
        let errors = &mut lock(&self.0).unhandled_errors;
        errors.retain(|at| *at != position);
        errors.extend(keeps.then_some(position));
    }

    /// The positions of the Error messages that are to be stored, among the first `count` messages.
    pub(super) fn errors_to_keep(&self, count: usize) -> Vec<usize> {
        lock(&self.0).unhandled_errors.iter().copied().filter(|position| *position < count).collect()
    }

    /// Whether the batch has to be settled before another message is handled.
    pub(super) fn is_complete(&self) -> bool {
        let recorded = lock(&self.0);
        recorded.ends_with_error
            || recorded.forwarded.is_complete(MAX_BYTES)
            || (recorded.bytes >= MAX_BYTES && recorded.deferred.len() + recorded.statements.len() > 0)
    }

    /// Whether the handler at this position or a later one has used the transaction.
    pub(super) fn has_written_from(&self, position: usize) -> bool {
        lock(&self.0).last_writer.is_some_and(|last| last >= position)
    }

    /// The position whose action was the last to reach the server. There are several if the server has not said how far
    /// it came in a request.
    pub(super) fn last_to_run(&self) -> RangeInclusive<usize> {
        let recorded = lock(&self.0);
        let user = recorded.session_user.unwrap_or(0);
        recorded.statements.suspects().unwrap_or(user..=user)
    }

    /// Whether a handler has run a statement, or has sent on another conversation.
    pub(super) fn has_run_statements(&self) -> bool {
        lock(&self.0).runs_statements
    }

    /// Whether a handler has sent, or may have sent, a message on this conversation.
    pub(super) fn has_sent_on(&self, conversation: ConversationHandle) -> bool {
        let recorded = lock(&self.0);
        let sends = |done: &Done| match &*done.action {
            Action::Send(on, _) | Action::Reply(Reply { conversation: on, .. }) => *on == conversation,
            Action::Run(statement) | Action::Store(statement) => may_send(statement.text()),
        };
        recorded.unrecorded.is_some()
            || recorded.may_have_sent
            || recorded.forwarded.may_have_sent_on(conversation)
            || recorded.done.iter().any(sends)
            || recorded.deferred.iter().any(|(_, reply)| reply.conversation == conversation)
    }

    /// The ends that the first `count` messages requested.
    pub(super) fn ends(&self, count: usize) -> Vec<(usize, ConversationHandle, EndRule)> {
        lock(&self.0).ends.iter().filter(|(position, ..)| *position < count).cloned().collect()
    }

    pub(super) fn has_undelivered(&self) -> bool {
        !lock(&self.0).undelivered.is_empty()
    }

    /// Works on the messages that handlers send through a `Sender`.
    pub(super) fn forwarded<T>(&self, work: impl FnOnce(&mut Forwarded) -> T) -> T {
        work(&mut lock(&self.0).forwarded)
    }

    pub(super) fn take_undelivered(&self) -> Vec<Undelivered> {
        std::mem::take(&mut lock(&self.0).undelivered)
    }

    /// Repeats the actions of the first `count` messages after they were undone.
    pub(super) async fn repeat(
        self: &Arc<Self>,
        transaction: &Transaction,
        count: usize,
    ) -> Result<Option<NotApplied>> {
        let (done, unrecorded) = {
            let mut recorded = lock(&self.0);
            recorded.undelivered.clear();
            recorded.sent = 0;
            recorded.rejected = None;
            recorded.session_user = None;
            recorded.statements.start_again();
            (recorded.done.clone(), recorded.unrecorded)
        };
        if let Some(position) = unrecorded.filter(|position| *position < count) {
            return Ok(Some(NotApplied::Differs(position)));
        }
        for Done { position, action, deferred, result } in
            done.into_iter().filter(|done| done.position < count)
        {
            let repeated = self.run(transaction, position, deferred, action).await;
            if let Some(rejected) = self.take_rejected() {
                return Ok(Some(rejected));
            }
            if transaction.is_over() || repeated.as_ref().is_err_and(Error::is_connection_lost) {
                return repeated.map(|_| Some(NotApplied::Differs(position)));
            }
            if result != Some(fingerprint(&repeated)) {
                return Ok(Some(NotApplied::Differs(position)));
            }
        }
        Ok(None)
    }

    /// Sends the remaining deferred replies of the first `count` messages.
    pub(super) async fn send_deferred(
        self: &Arc<Self>,
        transaction: &Transaction,
        count: usize,
    ) -> Result<Option<NotApplied>> {
        let due = self.replies_of(count);
        // This also waits for replies that a cancelled call of a handler is still sending.
        if due > 0 {
            let effects = Arc::clone(self);
            let sending = transaction
                .on_session(move |session| Box::pin(async move { effects.send_replies(session, due).await }));
            // The error belongs to a message if the server has rejected its reply.
            sending.await.or_else(|error| lock(&self.0).rejected.as_ref().map(drop).ok_or(error))?;
        }
        Ok(self.take_rejected())
    }

    /// How many replies the first `count` messages have deferred.
    pub(super) fn replies_of(&self, count: usize) -> usize {
        lock(&self.0).deferred.partition_point(|(position, _)| *position < count)
    }

    /// Runs an action after what was deferred before it. Both happen in the receiver's task, so a handler that
    /// cancels its call cannot lose the replies of other messages.
    async fn run(
        self: &Arc<Self>,
        transaction: &Transaction,
        position: usize,
        deferred: DeferredBefore,
        action: Arc<Action>,
    ) -> Result<Results> {
        let effects = Arc::clone(self);
        transaction
            .on_session(move |session| {
                Box::pin(async move {
                    effects.isolate(session, position, deferred.replies, &action).await?;
                    effects.prepare_session(session, position, deferred.statements).await?;
                    let result = effects.apply(session, deferred.replies, &action).await;
                    lock(&effects.0).ends_with_transient = result.as_ref().is_err_and(is_transient);
                    result
                })
            })
            .await
    }

    async fn apply(&self, session: &mut Session, deferred: usize, action: &Action) -> Result<Results> {
        self.send_replies(session, deferred).await?;
        let (results, undelivered) = action.run(session).await?;
        lock(&self.0).undelivered.extend(undelivered);
        Ok(results)
    }

    /// Returns the messages after `position` to the queue if this action is the first statement of the batch. That
    /// undoes only the library's own work, which is repeated immediately.
    async fn isolate(
        &self,
        session: &mut Session,
        position: usize,
        deferred: usize,
        action: &Arc<Action>,
    ) -> Result<()> {
        let pending = lock(&self.0).take_shortener(deferred, action);
        if let Some(shortener) = pending {
            let kept = Box::pin(self.shorten(session, &shortener, position + 1)).await;
            lock(&self.0).isolation = Isolation::Done(kept);
        }
        match &lock(&self.0).isolation {
            Isolation::Done(Ok(0)) => Err(Error::new(
                ErrorKind::Transient,
                "the message has returned to the queue, because another message has overtaken it",
            )),
            Isolation::Done(Err(error)) => Err(error.clone()),
            _ => Ok(()),
        }
    }

    async fn shorten(&self, session: &mut Session, shortener: &Shortener, count: usize) -> Result<usize> {
        if count == shortener.len() {
            return Ok(count);
        }
        let is_kept = shortener.keep(session, count).await?;
        let undone = {
            let mut recorded = lock(&self.0);
            recorded.undelivered.clear();
            recorded.sent = 0;
            std::mem::take(&mut recorded.applied_early)
        };
        if !is_kept {
            return Ok(0);
        }
        for (deferred, action) in undone {
            match self.apply(session, deferred, &action).await {
                // A reply that the server rejects was rejected the first time too, and its handler has seen that.
                Err(error) if !error.is_retryable() && session.has_usable_transaction().await => {}
                applied => drop(applied?),
            }
        }
        Ok(count)
    }

    /// Sends the unsent replies among the first `count` deferred ones. After a failure the transaction may have ended,
    /// so nothing else may run, and the batch is settled without the message whose reply failed.
    pub(super) async fn send_replies(&self, session: &mut Session, count: usize) -> Result<()> {
        let replies = {
            let mut recorded = lock(&self.0);
            let sent = recorded.sent;
            recorded.sent = sent.max(count);
            recorded.deferred.get(sent..count).unwrap_or_default().to_vec()
        };
        let Some((first, _)) = replies.first() else { return Ok(()) };
        let sent = Box::pin(replies::send_together(session, &replies)).await;
        let mut recorded = lock(&self.0);
        match sent.unwrap_or_else(|error| SentTogether::Rejected(*first, error)) {
            SentTogether::Done(undelivered) => recorded.undelivered.extend(undelivered),
            SentTogether::Rejected(position, error) => {
                return Err(recorded.rejected.get_or_insert((position, error)).1.clone());
            }
        }
        Ok(())
    }
}

impl Recorded {
    fn deferred_so_far(&self) -> DeferredBefore {
        DeferredBefore { replies: self.deferred.len(), statements: self.statements.len() }
    }

    /// Returns the shortener if this action has to end the batch first.
    fn take_shortener(&mut self, deferred: usize, action: &Arc<Action>) -> Option<Shortener> {
        match std::mem::take(&mut self.isolation) {
            Isolation::Pending(shortener) if action.is_statement() => return Some(shortener),
            Isolation::Pending(shortener) => {
                self.applied_early.push((deferred, Arc::clone(action)));
                self.isolation = Isolation::Pending(shortener);
            }
            other => self.isolation = other,
        }
        None
    }

    /// Returns the index of the new entry, or `None` if the limit is reached.
    fn record(&mut self, position: usize, action: &Arc<Action>) -> Option<usize> {
        self.last_writer = Some(position);
        self.runs_statements |= action.is_statement();
        self.bytes += action.bytes();
        if self.bytes > MAX_BYTES {
            self.unrecorded.get_or_insert(position);
            return None;
        }
        self.done.push(Done {
            position,
            action: Arc::clone(action),
            deferred: self.deferred_so_far(),
            result: None,
        });
        Some(self.done.len() - 1)
    }
}
