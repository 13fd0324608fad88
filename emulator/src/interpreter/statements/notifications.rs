//! Statements of a request that asks for query notifications, and those that would fire one.

use std::sync::Arc;

use crate::engine::{NotWatched, Tx, WatchedQuery};
use crate::error::SqlError;
use crate::interpreter::errors;
use crate::interpreter::run::execution::Execution;
use crate::request::{IsolationLevel, NotificationRequest};

/// What the client wants to be notified of, and whether the session is as it must be for that.
pub(super) struct Wish {
    request: Arc<NotificationRequest>,
    hindrance: Option<NotWatched>,
}

impl Wish {
    /// The wish that came with the running request. Statements of triggers have none.
    pub(super) fn of(execution: &Execution<'_>) -> Option<Wish> {
        let state = &*execution.state;
        let request = state.notification.as_ref().filter(|_| state.triggers.is_empty())?;
        let hindrance = match state.options.isolation {
            IsolationLevel::ReadUncommitted | IsolationLevel::Snapshot => Some(NotWatched::Isolation),
            _ if !state.options.wrong_for_watched_queries().is_empty() => Some(NotWatched::Options),
            _ => None,
        };
        Some(Wish { request: Arc::clone(request), hindrance })
    }

    /// Answers it for a statement that has just run.
    ///
    /// # Errors
    /// What is wrong with the request, and a missing right.
    pub(super) fn answer(
        &self,
        query: Result<WatchedQuery, NotWatched>,
        tx: &mut Tx<'_>,
    ) -> Result<(), SqlError> {
        let query = query.and_then(|query| self.hindrance.map_or(Ok(query), Err));
        tx.subscribe(&self.request, query)
    }
}

/// Fails when a statement has changed a table that is watched, and the session is not as it must be for that.
///
/// # Errors
/// 1934 (M172)
pub(super) fn check_change(statement: &str, wrong: &[&str], tx: &Tx<'_>) -> Result<(), SqlError> {
    if wrong.is_empty() || !tx.changes_watched_table() {
        return Ok(());
    }
    Err(errors::wrong_settings(statement, wrong))
}
