//! The methods of [`Broker`] that inspect databases, queues and conversations, and the one that enables a queue.

use super::Broker;
use crate::client::error::{Error, Result};
#[cfg(feature = "cli")]
use crate::client::inspect::messages::QueuePosition;
#[cfg(feature = "activator")]
use crate::client::inspect::snapshot::of_queue::{self, SessionsOfPoll};
#[cfg(feature = "json")]
use crate::client::inspect::snapshot::{Snapshot, read};
#[cfg(feature = "activator")]
use crate::client::inspect::stored_messages::{self, StoredMessages};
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
    #[doc(hidden)]
    pub async fn ready_queues(&self, locations: &[QueueLocation]) -> Result<Vec<bool>> {
        queue::ready_queues(self.sessions(), locations).await
    }

    /// The monitor of a queue by its `object_id`, or `None` if the queue has none.
    ///
    /// # Errors
    /// [`PermissionDenied`](crate::client::ErrorKind::PermissionDenied) without VIEW SERVER STATE, and other server
    /// errors. Cancelling is safe.
    #[doc(hidden)]
    pub async fn queue_monitor(&self, database: &str, queue_id: i32) -> Result<Option<Monitor>> {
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

    /// The messages that arrived in a queue after a position, in the order of arrival, at most `count`.
    #[cfg(feature = "cli")]
    pub(crate) async fn arrivals(
        &self,
        queue: &QueueLocation,
        after: QueuePosition,
        count: u32,
    ) -> Result<Vec<(QueuePosition, Message)>> {
        messages::arrivals(self.sessions(), queue, after, count).await
    }

    /// Like `arrivals`, but searches only a bounded number of the queue's first messages.
    #[cfg(feature = "console")]
    pub(crate) async fn first_arrivals(
        &self,
        queue: &QueueLocation,
        after: QueuePosition,
        count: u32,
    ) -> Result<Vec<(QueuePosition, Message)>> {
        messages::first_arrivals(self.sessions(), queue, after, count).await
    }

    /// The position of the last message of a queue.
    #[cfg(feature = "cli")]
    pub(crate) async fn last_arrival(&self, queue: &QueueLocation) -> Result<QueuePosition> {
        messages::last_arrival(self.sessions(), queue).await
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

    /// The first delayed messages, or those for the services of the queue with this object id.
    #[cfg(feature = "console")]
    pub(crate) async fn delayed_messages_for(
        &self,
        queue: Option<i32>,
        limit: u32,
    ) -> Result<Vec<later::DelayedMessage>> {
        later::delayed_messages(self.sessions(), queue, limit).await
    }

    /// Lists the failed jobs as `scheduled_retries` lists the retries. Returns none if the database has no table for
    /// jobs.
    #[cfg(feature = "cli")]
    pub(crate) async fn failed_jobs(
        &self,
        queue: Option<&QueueName>,
        after: i64,
        limit: u32,
    ) -> Result<Vec<ScheduledRetry>> {
        later::failed_jobs(self.sessions(), queue, after, limit).await
    }

    /// Requests that are remembered, the oldest first, at most `limit`.
    ///
    /// # Errors
    /// As [`scheduled_retries`](Self::scheduled_retries). Cancelling is safe.
    pub async fn remembered_requests(&self, limit: u32) -> Result<Vec<RememberedRequest>> {
        later::remembered_requests(self.sessions(), limit).await
    }

    /// The depths of a database's queues by `object_id`, in one request, or in two if the login sees a `wanted` one
    /// only with VIEW DATABASE STATE.
    #[cfg(feature = "activator")]
    pub(crate) async fn queue_depths(
        &self,
        database: &str,
        wanted: &[i32],
    ) -> Result<std::collections::BTreeMap<i32, u64>> {
        queue::depths(self.sessions(), database, wanted).await
    }

    /// As [`QueueState::oldest`].
    #[cfg(feature = "activator")]
    pub(crate) async fn oldest_message_age(
        &self,
        location: &QueueLocation,
    ) -> Result<Option<std::time::Duration>> {
        queue::oldest(&mut self.sessions().get().await?, location).await
    }

    /// Summarises the dead letters and retries of a database.
    #[cfg(feature = "activator")]
    pub(crate) async fn stored_messages(&self, database: &str) -> Result<StoredMessages> {
        stored_messages::read(self.sessions(), database).await
    }

    /// Records that these queues of jobs have a consumer, which starts when a job is waiting.
    #[cfg(feature = "activator")]
    pub(crate) async fn note_idle_consumers(&self, database: &str, queues: &[QueueName]) -> Result<()> {
        let statement = crate::client::statements::jobs::note_idle_consumers(database, queues);
        self.sessions().get().await?.execute(&statement).await.map(drop)
    }

    /// Counts the jobs of a database.
    #[cfg(feature = "scaler")]
    pub(crate) async fn jobs_in(&self, database: &str) -> Result<stored_messages::JobsByQueue> {
        stored_messages::jobs(self.sessions(), database).await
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

    /// Turns the inspected state of one queue into a snapshot, and adds the sessions that block the queue.
    #[cfg(feature = "activator")]
    pub(crate) async fn snapshot_of_queue(
        &self,
        state: &QueueState,
        read: &mut SessionsOfPoll,
    ) -> Result<Snapshot> {
        of_queue::with_sessions(self.sessions(), state, read).await
    }

    /// Finds the messages whose body contains a text, among the first `rows` of each table and queue.
    #[cfg(feature = "cli")]
    pub(crate) async fn search(
        &self,
        text: &str,
        rows: i32,
    ) -> Result<crate::client::inspect::search::Found> {
        crate::client::inspect::search::search(self.sessions(), text, rows).await
    }

    /// Takes a snapshot of only these parts.
    #[cfg(feature = "cli")]
    pub(crate) async fn look_at(&self, parts: &[&str]) -> Result<Snapshot> {
        read::look_at(self.sessions(), parts).await
    }
}
