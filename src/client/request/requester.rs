//! The requester: sends requests, resumes them after a restart, and lists the unfinished ones.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::DropGuard;

use super::destinations::Destinations;
use super::pending_reply::PendingReply;
use super::reader_task::ReaderTask;
use super::remembered::{self, UnfinishedRequest};
use super::send_request::{Request, Wait};
use super::subscription::Subscription;
use super::transmit::Transmitter;
use super::waiters::{RequesterStats, Waiters};
use crate::client::connect::SessionPool;
use crate::client::conversation::trace_carrier::TraceCarrier;
use crate::client::error::{Error, Result};
use crate::client::values::{
    Body, ConversationGroup, ConversationHandle, MessageTypeName, OutgoingMessage, QueueName, ServiceName,
};

/// Sends requests and waits for their replies. [`Broker::requester`](crate::Broker::requester) creates it. It is cheap
/// to clone, and tasks can share it.
///
/// Every request is a dialog of its own. A service that replies should end its side after the reply; ours is
/// ended with the receipt of the reply. Each requester receives by a conversation group of its own, so other
/// requesters and workers can read the same queue.
///
/// A reply goes to its waiter, or to the recovery handler if the waiter has stopped waiting. If the connection breaks
/// during the commit and stays down for two seconds, another consumer of the queue can get the same reply too.
/// Reading stops when the last clone and the last [`PendingReply`] are dropped.
#[derive(Clone, Debug)]
pub struct Requester {
    pub(super) shared: Arc<RequesterState>,
}

/// The state that all clones, requests and pending replies share.
pub(super) struct RequesterState {
    pub(super) sessions: SessionPool,
    pub(super) service: ServiceName,
    pub(super) queue: QueueName,
    /// The conversation group of all its requests.
    pub(super) group: ConversationGroup,
    pub(super) waiters: Arc<Waiters>,
    pub(super) transmitter: Arc<Transmitter>,
    /// The name under which requests are remembered.
    pub(super) remembered_as: Option<String>,
    /// How often a waiter polls the table, if others read the queue too.
    pub(super) look_every: Option<Duration>,
    pub(super) reader: ReaderTask,
    pub(super) carrier: TraceCarrier,
    pub(super) destinations: Destinations,
    pub(super) _stop: DropGuard,
}

impl Requester {
    /// Describes a request to a service: the type of its message and its body.
    ///
    /// Names may be strings or checked names; an invalid one is reported when the request is sent.
    pub fn request<T, M>(&self, to: T, message_type: M, body: impl Into<Body>) -> Request
    where
        T: TryInto<ServiceName>,
        M: TryInto<MessageTypeName>,
        Error: From<T::Error> + From<M::Error>,
    {
        let message = message_type.try_into().map(|message_type| OutgoingMessage::new(message_type, body));
        let to = to.try_into().map_err(Error::from);
        Request::new(Arc::clone(&self.shared), to, message.map_err(Error::from))
    }

    /// Resumes a request, for example after a restart. The reply may be in the queue or in the table of
    /// remembered requests, or may not have arrived yet.
    ///
    /// No request is sent before [`PendingReply::reply`], and reading begins with the first request or the first such
    /// call. A program that does not remember its requests in the table should attach to all of them first, so that
    /// none of their replies goes to the recovery handler.
    ///
    /// # Errors
    /// [`ErrorKind::Config`](crate::client::ErrorKind::Config) when another caller is already waiting for
    /// this reply.
    pub fn attach(&self, conversation: ConversationHandle, wait: Wait) -> Result<PendingReply> {
        let subscription =
            Subscription::new(Arc::clone(&self.shared), Some(conversation), Arc::clone(&wait.until))?;
        Ok(PendingReply::attached(subscription, conversation, wait))
    }

    /// The requests remembered under this requester's name that are not settled, the oldest first; none when
    /// it does not remember.
    ///
    /// # Errors
    /// Server errors. Cancelling is safe.
    ///
    /// # Examples
    /// ```no_run
    /// use std::time::Duration;
    /// use ssbroker::client::requests::{DiscardReplies, Wait};
    /// use ssbroker::{Broker, Result, Table};
    ///
    /// async fn resume(broker: &Broker) -> Result<()> {
    ///     broker.ensure_tables(&[Table::Waiters]).await?.into_result()?;
    ///     let requester = broker.requester("//shop/web", DiscardReplies).remember_as("checkout").open().await?;
    ///
    ///     for request in requester.unfinished().await? {
    ///         let pending = requester.attach(request.conversation, Wait::at_most(Duration::from_secs(30)))?;
    ///         let reply = pending.reply().await?;
    ///         // One transaction runs the statement and forgets the request, so the reply is used exactly once.
    ///         reply.settle_with("UPDATE dbo.Orders SET confirmed = 1 WHERE number = @P1", &[request.note.into()]).await?;
    ///     }
    ///     Ok(())
    /// }
    /// ```
    pub async fn unfinished(&self) -> Result<Vec<UnfinishedRequest>> {
        match &self.shared.remembered_as {
            Some(requester) => remembered::unfinished(&self.shared.sessions, requester).await,
            None => Ok(Vec::new()),
        }
    }

    /// Deletes a remembered request that has no reply yet, so that a late reply goes to the recovery handler. Returns
    /// false if the request has a reply or is unknown.
    ///
    /// # Errors
    /// Server errors. Dropping the future leaves it unknown whether the request was forgotten.
    pub async fn give_up(&self, conversation: ConversationHandle) -> Result<bool> {
        match self.shared.remembered_as {
            Some(_) => remembered::give_up(&self.shared.sessions, conversation, -1).await,
            None => Ok(false),
        }
    }

    /// Starts reading the queue, unless reading has already started. Use it in programs that only recover late replies.
    pub fn start(&self) {
        self.shared.start();
    }

    /// The statistics of this requester.
    #[must_use]
    pub fn stats(&self) -> RequesterStats {
        self.shared.waiters.stats()
    }

    /// The reply queue.
    #[must_use]
    pub fn queue(&self) -> &QueueName {
        &self.shared.queue
    }
}

impl RequesterState {
    /// Starts the reading task unless it is running; needs a runtime.
    pub(super) fn start(&self) {
        self.reader.start();
    }

    pub(super) fn remembers(&self) -> bool {
        self.remembered_as.is_some()
    }
}

impl fmt::Debug for RequesterState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shared")
            .field("service", &self.service)
            .field("queue", &self.queue)
            .field("remembered_as", &self.remembered_as)
            .finish_non_exhaustive()
    }
}
