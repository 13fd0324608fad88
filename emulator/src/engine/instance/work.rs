//! Counts the work that sessions would cause on a server, by the name of their application.

use std::sync::Arc;

use super::core::Core;
use super::tx::Tx;
use crate::engine::state::ids::SessionId;
use crate::engine::state::undo::Undo;

/// The work of an application's sessions since the instance started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct WorkCounters {
    /// Statements that read or wrote a table, a catalog view, a queue or a conversation, including those in functions.
    /// Table variables and built-in functions such as `OBJECT_ID` do not count.
    pub statements: u64,
    /// Committed inserts, updates and deletes of rows in tables and queues, without those of indexes.
    pub row_writes: u64,
    /// Committed changes of conversation endpoints and groups.
    pub conversation_writes: u64,
    /// Commits that wrote something, including those of statements outside a transaction.
    pub commits: u64,
    /// Reads of `sys.conversation_endpoints` that name no handle. SQL Server may scan all endpoints for each.
    /// A join reads them once, whereas APPLY reads them for each row.
    pub endpoint_searches: u64,
}

impl Core {
    pub(crate) fn work_counters(&self, application: &str) -> WorkCounters {
        self.work.get(application).copied().unwrap_or_default()
    }

    pub(super) fn count_statements(&mut self, session: SessionId, statements: u64, endpoint_searches: u64) {
        if statements > 0
            && let Some(work) = self.work_of(session)
        {
            work.statements += statements;
            work.endpoint_searches += endpoint_searches;
        }
    }

    pub(super) fn count_commit(&mut self, session: SessionId, changes: &[Undo]) {
        if changes.is_empty() {
            return;
        }
        let Some(work) = self.work_of(session) else { return };

        work.commits += 1;
        for change in changes {
            match change {
                // RECEIVE marks a message and the commit removes it, which is one delete on a server.
                Undo::Message(.., Some(before)) if before.taken_by.is_some() => {}
                Undo::Row(..) | Undo::Message(..) | Undo::Transmission(..) => work.row_writes += 1,
                Undo::Endpoint(..) | Undo::Group(..) => work.conversation_writes += 1,
                _ => {}
            }
        }
    }

    fn work_of(&mut self, session: SessionId) -> Option<&mut WorkCounters> {
        let application = &self.sessions.get(&session)?.info.application;
        Some(self.work.entry(Arc::clone(application)).or_default())
    }
}

impl Tx<'_> {
    /// Notes that the running statement reads stored data.
    pub(crate) fn note_read(&mut self) {
        self.has_read = true;
    }

    /// Notes that the running statement searches the conversation endpoints without a handle.
    pub(crate) fn note_endpoint_search(&mut self) {
        self.endpoint_searches += 1;
    }

    /// How many such searches the running statement has made.
    pub(crate) fn endpoint_searches(&self) -> u64 {
        self.endpoint_searches
    }

    pub(crate) fn set_endpoint_searches(&mut self, searches: u64) {
        self.endpoint_searches = searches;
    }

    /// Begins a statement in a function, which counts apart from its caller. Returns whether the caller has read data.
    pub(crate) fn begin_inner_statement(&mut self) -> bool {
        std::mem::take(&mut self.has_read)
    }

    /// Ends a statement in a function.
    pub(crate) fn end_inner_statement(&mut self, caller_has_read: bool) {
        self.inner_statements += u64::from(std::mem::replace(&mut self.has_read, caller_has_read));
    }
}
