//! The entry point of the library. It owns the connection pool, is cheap to clone, and is shared by tasks.
//!
//! Only `launch` is above this layer. Its methods are in one file for each subject. They hand the connection
//! pool to the lower modules, which never name [`Broker`].

// The API reference lists the methods in the order of these modules. The blank lines keep rustfmt from sorting them.
mod connecting;
mod setting_up;

mod job_queue;
mod sending;

mod receiving;
mod requests;

mod inspecting;

use std::fmt;
use std::sync::Arc;

use super::connect::{PooledSession, SessionPool};
use super::error::Result;
use super::on_demand::OpenedOnDemand;
use super::send::Executor;
use super::values::{Results, SqlValue};
pub use job_queue::JobQueue;

/// A connection to the Service Broker of one database.
///
/// Most programs need only these methods:
///
/// | To | Call |
/// |---|---|
/// | connect | [`connect`](Self::connect), [`connect_lazy`](Self::connect_lazy), [`with_options`](Self::with_options) |
/// | create ssbroker's tables, and your queues | [`install`](Self::install), [`ensure_objects`](Self::ensure_objects) |
/// | add and run background jobs | [`job_queue`](Self::job_queue) |
/// | send messages | [`sender`](Self::sender) |
/// | commit messages together with your rows | [`begin`](Self::begin) |
/// | handle messages | [`worker`](Self::worker) |
/// | send a request and wait for its reply | [`request`](Self::request) |
/// | run your own SQL | [`execute`](Self::execute), [`batch`](Self::batch) |
/// | read or requeue failed messages | [`dead_letters`](Self::dead_letters) |
/// | shut down | [`close`](Self::close) |
///
/// Clones share one pool of connections, which are made when needed, checked after idle time, discarded when
/// a request on them was not read to its end, and replaced with exponential backoff after a network failure.
///
/// ```no_run
/// # use ssbroker::{Broker, Body};
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let broker = Broker::connect("Server=db;Database=Shop;User ID=shop;Password=secret").await?;
/// let orders = broker.sender("//shop/web", "//shop/orders").contract("//shop/order");
/// orders.send("//shop/new-order", Body::utf8("{\"id\": 7}")).await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Broker {
    sessions: SessionPool,
    opened: Arc<OpenedOnDemand>,
}

impl Broker {
    /// The resources that this broker and its clones open on first use.
    pub(super) fn opened(&self) -> &OpenedOnDemand {
        &self.opened
    }

    /// The connection pool, which is all that the lower layers need of a broker.
    pub(crate) fn sessions(&self) -> &SessionPool {
        &self.sessions
    }

    /// Lends a session for short work.
    pub(crate) async fn session(&self) -> Result<PooledSession> {
        self.sessions.get().await
    }

    /// Opens a session outside the pool for the caller's exclusive use, as a receiver needs. It makes one attempt.
    pub(crate) async fn dedicated_session(&self) -> Result<super::connect::Session> {
        self.sessions.dedicated().await
    }
}

impl Executor for &Broker {
    async fn execute(&mut self, sql: &str, values: &[SqlValue]) -> Result<Results> {
        Broker::execute(self, sql, values).await
    }
}

impl Executor for Broker {
    async fn execute(&mut self, sql: &str, values: &[SqlValue]) -> Result<Results> {
        Self::execute(self, sql, values).await
    }
}

impl fmt::Debug for Broker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let options = self.options();
        f.debug_struct("Broker")
            .field("host", &options.host())
            .field("database", &options.database())
            .finish()
    }
}
