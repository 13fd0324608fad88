//! Statements of a request that asks for query notifications, and those that would fire one.

use std::sync::Arc;

use crate::engine::{NotWatched, Tx, WatchedQuery};
use crate::error::SqlError;
use crate::interpreter::errors;
use crate::interpreter::run::execution::Execution;
use crate::request::{IsolationLevel, NotificationRequest};

/// The client's query notification request, and whether the session's settings allow it.
pub(super) struct Wish {
    request: Arc<NotificationRequest>,
    hindrance: Option<NotWatched>,
}

impl Wish {
    /// The notification request that came with the running request. Statements in triggers have none.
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

    /// Subscribes for a statement that has just run.
    ///
    /// # Errors
    /// The notification request is invalid, or a permission is missing.
    pub(super) fn answer(
        &self,
        query: Result<WatchedQuery, NotWatched>,
        tx: &mut Tx<'_>,
    ) -> Result<(), SqlError> {
        let query = query.and_then(|query| self.hindrance.map_or(Ok(query), Err));
        tx.subscribe(&self.request, query)
    }
}

/// Fails if a statement has changed a watched table while the session has incorrect SET options.
///
/// # Errors
/// 1934 (M172)
pub(super) fn check_change(statement: &str, wrong: &[&str], tx: &Tx<'_>) -> Result<(), SqlError> {
    if wrong.is_empty() || !tx.changes_watched_table() {
        return Ok(());
    }
    Err(errors::wrong_settings(statement, wrong))
}
