//! The methods of [`Broker`] that inspect databases, queues and conversations, and the one that enables a queue.

use super::Broker;
use crate::client::error::{Error, Result};
#[cfg(feature = "json")]
use crate::client::inspect::snapshot::{Snapshot, read};
use crate::client::inspect::{
    ConversationFilter, ConversationSummary, DatabaseState, Monitor, QueueState, RememberedRequest,
    ScheduledRetry, ServiceState, conversations, database, later, messages, queue, service,
};
use crate::client::statements;
use crate::client::values::{ConversationHandle, Message, QueueLocation, QueueName, ServiceName};

impl Broker {
    /// Inspects a database by name, or that of the connection; `None` if the server has no such database or
    /// hides it.
    ///
    /// # Errors
    /// Server and connection errors. Cancelling is safe.
    pub async fn inspect_database(&self, database: Option<&str>) -> Result<Option<DatabaseState>> {
        database::inspect_database(self.sessions(), database).await
    }

    /// Inspects a service. Returns `None` if it does not exist or the login lacks VIEW DEFINITION; the server
    /// does not distinguish the two.
    ///
    /// # Errors
    /// An invalid name; server and connection errors. Cancelling is safe.
    pub async fn inspect_service<S>(&self, service: S) -> Result<Option<ServiceState>>
    where
        S: TryInto<ServiceName>,
        Error: From<S::Error>,
    {
        service::inspect_service(self.sessions(), service).await
    }

    /// Inspects a queue as far as the login's permissions allow, in five or six short requests that never
    /// scan the queue. Returns `None` if the server has no such database, or hides it.
    ///
    /// # Errors
    /// Server and connection errors. A missing permission is not an error; the result names it. Cancelling is
    /// safe.
    pub async fn inspect_queue(&self, location: impl Into<QueueLocation>) -> Result<Option<QueueState>> {
        queue::inspect_queue(self.sessions(), location).await
    }

    /// Whether a queue has a message that is ready and not locked.
    ///
    /// # Errors
    /// [`PermissionDenied`](crate::client::ErrorKind::PermissionDenied) without SELECT on the queue, and other server
    /// errors. Cancelling is safe.
    pub async fn has_ready_messages(&self, location: impl Into<QueueLocation>) -> Result<bool> {
        queue::has_ready_messages(self.sessions(), location).await
    }

    /// Checks many queues for ready messages in one request. The result has one entry for each, in order.
    ///
    /// # Errors
    /// As [`has_ready_messages`](Self::has_ready_messages), if the error occurs for any one of the queues. Cancelling
    /// is safe.
    pub(crate) async fn ready_queues(&self, locations: &[QueueLocation]) -> Result<Vec<bool>> {
        queue::ready_queues(self.sessions(), locations).await
    }

    /// The monitor of a queue by its `object_id`, or `None` if the queue has none.
    ///
    /// # Errors
    /// [`PermissionDenied`](crate::client::ErrorKind::PermissionDenied) without VIEW SERVER STATE, and other server
    /// errors. Cancelling is safe.
    pub(crate) async fn queue_monitor(&self, database: &str, queue_id: i32) -> Result<Option<Monitor>> {
        queue::queue_monitor(self.sessions(), database, queue_id).await
    }

    /// Lists the queues of a database that the login can see, without the system queues.
    ///
    /// # Errors
    /// Server errors. Cancelling is safe.
    pub async fn queues(&self, database: Option<&str>) -> Result<Vec<QueueName>> {
        queue::queues(self.sessions(), database).await
    }

    /// The next messages of a queue that are ready and not locked, at most `count`: those of the highest
    /// priority first, then the oldest. `conversation` narrows it to one.
    ///
    /// The messages stay in the queue, and another reader may receive them at any time. This needs SELECT on
    /// the queue.
    ///
    /// # Errors
    /// [`PermissionDenied`](crate::client::ErrorKind::PermissionDenied) without that permission, and other
    /// server errors. Cancelling is safe.
    pub async fn peek(
        &self,
        queue: impl Into<QueueLocation>,
        conversation: Option<ConversationHandle>,
        count: u32,
    ) -> Result<Vec<Message>> {
        messages::peek(self.sessions(), queue, conversation, count).await
    }

    /// The conversations of the connection's database that the login sees, at most `limit`, in the order of their
    /// handles beginning after `after`. One request; nothing is locked.
    ///
    /// # Errors
    /// Server and connection errors. Cancelling is safe.
    pub async fn conversations(
        &self,
        filter: &ConversationFilter,
        after: Option<ConversationHandle>,
        limit: u32,
    ) -> Result<Vec<ConversationSummary>> {
        conversations::conversations(self.sessions(), filter, after, limit).await
    }

    /// Lists up to `limit` failed messages that are scheduled for a retry and have an id above `after`, for one queue
    /// or for all.
    ///
    /// # Errors
    /// Server errors, such as a missing table (`ObjectMissing`) or permission. Cancelling is safe.
    pub async fn scheduled_retries(
        &self,
        queue: Option<&QueueName>,
        after: i64,
        limit: u32,
    ) -> Result<Vec<ScheduledRetry>> {
        later::scheduled_retries(self.sessions(), queue, after, limit).await
    }

    /// Requests that are remembered, the oldest first, at most `limit`.
    ///
    /// # Errors
    /// As [`scheduled_retries`](Self::scheduled_retries). Cancelling is safe.
    pub async fn remembered_requests(&self, limit: u32) -> Result<Vec<RememberedRequest>> {
        later::remembered_requests(self.sessions(), limit).await
    }

    /// Enables a queue (`STATUS = ON`), unless it is enabled already. The login needs ALTER on the queue.
    ///
    /// A poison message that made the server disable the queue is still in it. If its transaction is rolled
    /// back again, the server disables the queue again.
    ///
    /// # Errors
    /// [`ErrorKind::PermissionDenied`](crate::client::ErrorKind::PermissionDenied) or
    /// [`ErrorKind::ObjectMissing`](crate::client::ErrorKind::ObjectMissing) without that permission or
    /// queue, which the server does not distinguish, and other server errors. After cancelling, the queue may
    /// or may not be enabled.
    pub async fn enable_queue(&self, location: impl Into<QueueLocation>) -> Result<()> {
        let mut session = self.session().await?;
        session.batch(&statements::enable_queue(&location.into())).await.map(drop)
    }

    /// Inspects the broker of this database, as far as the login's permissions allow, and one conversation if
    /// one is named. Nothing is changed, no transaction is waited for, and the cost does not grow with the
    /// messages that wait.
    ///
    /// # Errors
    /// Server and connection errors. A missing permission is not an error. Cancelling is safe.
    #[cfg(feature = "json")]
    pub async fn snapshot(&self, conversation: Option<ConversationHandle>) -> Result<Snapshot> {
        read::snapshot(self.sessions(), conversation).await
    }

    /// Takes a snapshot of only these parts.
    #[cfg(feature = "json")]
    pub(crate) async fn look_at(&self, parts: &[&str]) -> Result<Snapshot> {
        read::look_at(self.sessions(), parts).await
    }
}
