//! What the command line, the console and the activator read and change in a database, beyond the client library.
//!
//! The methods of [`Admin`] are in one file for each subject, and their T-SQL is in `statements`.

pub(crate) mod activator_checks;
pub(crate) mod destinations;
pub(crate) mod disabled_queues;
pub(crate) mod ending;
mod failing_messages;
pub(crate) mod handler_runs;
pub(crate) mod jobs;
pub(crate) mod later;
pub(crate) mod leases;
mod notification_queue;
pub(crate) mod queue_snapshot;
pub(crate) mod queue_work;
pub(crate) mod queues;
pub(crate) mod readers;
pub(crate) mod repairs;
pub(crate) mod search;
mod selected;
pub(crate) mod send_procedure;
pub(crate) mod statements;
pub(crate) mod stored_messages;

use crate::client::connect::{Connection, PooledSession, SessionPool};
use crate::client::statements::Statement;
use crate::client::{Broker, Error, ErrorKind, FromSqlValue, Result, Row};
pub(crate) use statements::containing::parse_searched;
pub(crate) use statements::places::Place;
pub(crate) use statements::selector::Selector;

/// An operator's access to a database, over the connections of a [`Broker`].
#[derive(Clone, Copy)]
pub(crate) struct Admin<'a> {
    sessions: &'a SessionPool,
}

impl Broker {
    pub(crate) fn admin(&self) -> Admin<'_> {
        Admin { sessions: self.sessions() }
    }
}

impl Admin<'_> {
    /// The error for an object that a command has looked for itself. It names the database, as the server's errors do.
    pub(crate) async fn not_found(self, text: String) -> Error {
        let error = Error::new(ErrorKind::ObjectMissing, text);
        match self.session().await {
            Ok(session) => error.in_database(session.database()),
            Err(_) => error,
        }
    }

    async fn session(self) -> Result<PooledSession> {
        self.sessions.get().await
    }

    async fn rows(self, statement: &Statement<'_>) -> Result<Vec<Row>> {
        Ok(self.session().await?.execute(statement).await?.into_rows())
    }

    async fn only_row(self, statement: &Statement<'_>) -> Result<Row> {
        let row = self.rows(statement).await?.pop();
        row.ok_or_else(|| Error::new(ErrorKind::Protocol, "the server returned no row"))
    }
}

/// The value of a column that only some places have.
fn optional<T: FromSqlValue>(row: &Row, column: &str) -> Result<Option<T>> {
    if row.columns().iter().any(|it| it == column) { row.get(column) } else { Ok(None) }
}
