//! The transaction of a job, which begins with its first statement, and the connections of such transactions.
//!
//! A statement with parameters cannot begin a transaction, so that would cost every job a request. Instead, the request
//! that commits one job begins an empty transaction for the next. If no job takes that at once, it is rolled back.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

use super::super::lock;
use crate::client::connect::{PooledSession, Session, SessionPool};
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::receive::Requests;
use crate::client::runtime::{Instant, random_fraction};
use crate::client::values::Backoff;

/// How long an empty transaction waits for the next job.
const KEEP_EMPTY: Duration = Duration::from_millis(200);

/// The connections on which the jobs of one consumer run their statements.
pub(super) struct Connections {
    /// A pool of their own, because a handler may need the broker's connections while it holds one of these.
    sessions: SessionPool,
    /// One for each connection of that pool. Jobs wait here, without a time limit.
    permits: Arc<Semaphore>,
    /// The connections with an empty transaction, each with the time of its last commit.
    empty: Mutex<Vec<(PooledSession, Instant)>>,
    has_empty: Notify,
    statement_timeout: Option<Duration>,
}

impl Connections {
    pub(super) fn new(sessions: &SessionPool, statement_timeout: Option<Duration>) -> Self {
        let size = (sessions.options().max_pool_size as usize).min(Semaphore::MAX_PERMITS);
        Self {
            sessions: sessions.separate(),
            permits: Arc::new(Semaphore::new(size)),
            empty: Mutex::default(),
            has_empty: Notify::new(),
            statement_timeout,
        }
    }

    /// Rolls back the empty transactions that no job has taken. This never returns.
    pub(super) async fn end_idle_transactions(&self) {
        loop {
            self.has_empty.notified().await;
            tokio::time::sleep(KEEP_EMPTY).await;
            let idle: Vec<_> = {
                let mut empty = lock(&self.empty);
                let count = empty.partition_point(|(_, since)| since.elapsed() >= KEEP_EMPTY);
                if count < empty.len() {
                    self.has_empty.notify_one();
                }
                empty.drain(..count).map(|(session, _)| roll_back(session)).collect()
            };
            futures_util::future::join_all(idle).await;
        }
    }

    /// A connection with an empty transaction. This waits for as long as the server may come back.
    async fn begin(&self) -> Result<(PooledSession, OwnedSemaphorePermit)> {
        let closed = |_| Error::new(ErrorKind::Closed, "the worker has stopped");
        let permit = Arc::clone(&self.permits).acquire_owned().await.map_err(closed)?;
        let mut failures = 0;
        loop {
            let empty = lock(&self.empty).pop();
            if let Some((session, _)) = empty {
                return Ok((session, permit));
            }
            let begun = async {
                let mut session = self.sessions.get().await?;
                let timeout = self.statement_timeout.or(session.request_timeout());
                session.set_request_timeout(timeout);
                session.begin().await.map(|()| session)
            };
            match begun.await {
                Err(error) if error.is_retryable() || error.is_connection_lost() => {
                    tokio::time::sleep(Backoff::reconnect().delay(failures, random_fraction())).await;
                    failures = failures.saturating_add(1);
                }
                begun => return begun.map(|session| (session, permit)),
            }
        }
    }
}

/// The pool closes a connection that still has a transaction, and the server then rolls that back.
async fn roll_back(mut session: PooledSession) {
    if session.is_clean() {
        let _ = session.rollback_if_open().await;
    }
}

/// The transaction of one job. Dropping it closes its connection.
pub(super) struct JobTransaction<'a> {
    connections: &'a Connections,
    open: Option<(PooledSession, OwnedSemaphorePermit)>,
    is_waiting: bool,
}

impl<'a> JobTransaction<'a> {
    pub(super) fn new(connections: &'a Connections) -> Self {
        Self { connections, open: None, is_waiting: false }
    }

    pub(super) fn has_begun(&self) -> bool {
        self.open.is_some()
    }

    /// Whether the last call was cancelled while it waited for a connection.
    pub(super) fn was_waiting(&self) -> bool {
        self.is_waiting
    }

    /// The connection, on which the transaction is begun if necessary.
    pub(super) async fn session(&mut self) -> Result<&mut Session> {
        let open = match self.open.take() {
            Some(open) => open,
            None => {
                self.is_waiting = true;
                let begun = self.connections.begin().await;
                self.is_waiting = false;
                begun?
            }
        };
        Ok(&mut self.open.insert(open).0)
    }

    /// Runs the handler's statements until the request channel closes.
    pub(super) async fn serve(&mut self, mut requests: Requests) {
        while let Some(request) = requests.next().await {
            request(self.session().await).await;
        }
    }

    /// Keeps the empty transaction that follows the commit for the next job.
    pub(super) fn committed(&mut self) {
        if let Some((session, _permit)) = self.open.take().filter(|(session, _)| session.is_clean()) {
            lock(&self.connections.empty).push((session, Instant::now()));
            self.connections.has_empty.notify_one();
        }
    }

    pub(super) async fn roll_back(&mut self) {
        if let Some((session, _permit)) = self.open.take() {
            roll_back(session).await;
        }
    }
}
