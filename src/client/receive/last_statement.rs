//! The last statement of a batch, the check for finished conversations, the commit and the next RECEIVE, in one request.

use tokio_util::sync::CancellationToken;

use super::batch::Batch;
use crate::client::connect::{DeferredRun, Response};
use crate::client::error::Result;
use crate::client::statements::{self, Statement, deferred};
use crate::client::values::{ConversationHandle, Message, SqlValue};

/// The conversations whose messages a batch has received.
#[derive(Debug, Default)]
pub(super) struct Conversations {
    handles: Vec<ConversationHandle>,
    /// Whether one of those messages is an EndDialog or an Error.
    has_end: bool,
}

impl Conversations {
    pub(super) fn of(messages: &[Message]) -> Self {
        let mut conversations = Self::default();
        conversations.add(messages);
        conversations
    }

    pub(super) fn add(&mut self, messages: &[Message]) {
        let runs = messages.chunk_by(|left, right| left.conversation == right.conversation);
        self.handles.extend(runs.map(|run| run[0].conversation));
        self.has_end |= messages.iter().any(Message::ends_conversation);
    }
}

impl Batch {
    /// Runs a last statement, ends the batch's conversations that have [finished](Self::end_if_finished), and commits.
    /// The values are `@P1`, `@P2`, and so on. The statement's results are discarded.
    ///
    /// All of that usually takes one request, which also receives the next batch. **The group of that batch stays
    /// locked** until you call [`Receiver::next`](super::Receiver::next), or for at most
    /// [`hold`](super::Receive::hold). Its messages then return to the queue, as they do at
    /// [`Receiver::close`](super::Receiver::close). If you pause between batches, call [`execute`](Self::execute),
    /// `end_if_finished` and [`commit`](Self::commit) instead, which leave nothing locked.
    ///
    /// A batch with an EndDialog message or a failed conversation takes several requests.
    ///
    /// # Errors
    /// [`ErrorKind::CommitUnknown`](crate::ErrorKind::CommitUnknown) if the connection is lost during that request, or
    /// if it times out after the statement. This happens more often than with `commit`, because the request includes the
    /// statement. Either the whole batch has committed then, or its messages are in the queue again.
    ///
    /// After any other error, such as that of the statement, the work is undone and the messages return to the queue.
    /// The exception is a statement that commits the transaction itself: that removes the messages, and the error says so.
    /// A failure to receive is reported by the next `Receiver::next`.
    ///
    /// # Cancellation
    /// A cancelled call commits everything or nothing.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(mut receiver: ssbroker::Receiver) -> ssbroker::Result<()> {
    /// loop {
    ///     let batch = receiver.next().await?;
    ///     let count = batch.messages().iter().filter(|message| message.is_user_message()).count() as i64;
    ///     batch.execute_and_commit("UPDATE dbo.Totals SET orders += @P1", &[count.into()]).await?;
    /// }
    /// # }
    /// ```
    pub async fn execute_and_commit(mut self, sql: impl Into<String>, values: &[SqlValue]) -> Result<()> {
        let statement = Statement::with_values(&sql.into(), values).into_owned();
        let Conversations { handles, has_end } = std::mem::take(&mut self.conversations);

        // EndDialog follows the other messages of its conversation, so only an Error can have come before this batch.
        let has_finished = has_end || handles.iter().any(|handle| self.failures.of(*handle).is_some());
        if has_finished || !deferred::can_share_request(&statement) {
            self.run_user_statement(statement).await?;
        } else if let Some(response) = self.run_with_commit(statement, &handles).await? {
            return self.finish_commit_and_hold(response).await;
        }

        for conversation in handles {
            self.end_if_finished(conversation).await?;
        }
        self.commit().await
    }

    /// Returns the response to the commit, or `None` if only the statement has run, because a conversation has failed.
    async fn run_with_commit(
        &mut self,
        statement: Statement<'static>,
        conversations: &[ConversationHandle],
    ) -> Result<Option<Response>> {
        let commit = statements::commit_unless_failed(&self.spec, conversations);
        let run = self.on_session(move |session| {
            Box::pin(async move {
                Ok(session.run_deferred(&[&statement], Some(&commit), CancellationToken::new()).await)
            })
        });

        let response = match run.await? {
            DeferredRun::Done(response) => response,
            DeferredRun::Failed { error, .. } => return Err(error),
            DeferredRun::CommitUnknown(error) => {
                return Err(error.during(format_args!("committing a batch from {}", self.queue())));
            }
        };

        let has_failed = response.results.sets().iter().any(|set| set.columns() == [statements::HAS_FAILED]);
        if has_failed { response.into_results().map(|_| None) } else { Ok(Some(response)) }
    }
}
