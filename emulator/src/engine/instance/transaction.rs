//! Transactions: begin, commit, rollback, savepoints, and the cleanup when they end.
//!
//! An explicit transaction belongs to its session until it ends; an autocommit one lives as long as its
//! statement, which includes the waits of that statement. Only explicit ones count in `@@TRANCOUNT` and have
//! a descriptor.

use super::core::Core;
use super::locks::{LockMark, Resource};
use super::statement::Call;
use super::tx::Tx;
use crate::engine::broker::hooks;
use crate::engine::errors;
use crate::engine::state::definitions::Effect;
use crate::engine::state::ids::{DatabaseId, SessionId, TxnId};
use crate::engine::state::undo::{Log, Mark, Undo};
use crate::error::SqlError;
use crate::value::Timestamp;

/// The number of significant characters in a savepoint's name.
const SAVEPOINT_NAME_LENGTH: usize = 32;

#[derive(Debug)]
struct Savepoint {
    /// Compared ordinally: savepoint names are case-sensitive whatever the collation (SAVE TRANSACTION page).
    name: String,
    mark: Mark,
    locks: LockMark,
}

/// A transaction and what it has done so far.
#[derive(Debug)]
pub(in crate::engine) struct Transaction {
    pub(in crate::engine) id: TxnId,
    pub(in crate::engine) session: SessionId,
    /// Begun by BEGIN TRANSACTION rather than for one statement.
    pub(in crate::engine) explicit: bool,
    /// It can only be rolled back as a whole.
    pub(in crate::engine) doomed: bool,
    /// It has lost a deadlock and ends with the running statement.
    pub(in crate::engine) victim: bool,
    /// For the engine's background work: the database it runs in.
    pub(in crate::engine) background: Option<DatabaseId>,
    pub(in crate::engine) log: Log,
    /// When it first changed something.
    pub(super) first_write: Option<Timestamp>,
    savepoints: Vec<Savepoint>,
}

impl Transaction {
    pub(in crate::engine) fn new(id: TxnId, session: SessionId, explicit: bool) -> Transaction {
        Transaction {
            id,
            session,
            explicit,
            doomed: false,
            victim: false,
            background: None,
            log: Log::default(),
            first_write: None,
            savepoints: Vec::new(),
        }
    }
}

impl Core {
    /// BEGIN TRANSACTION. Returns the descriptor of the new transaction, or `None` if one was already open and only the
    /// count was incremented.
    ///
    /// # Errors
    /// 1205 or 596 if the session was aborted while it was not running.
    pub(crate) fn begin(&mut self, call: &Call) -> Result<Option<u64>, SqlError> {
        self.raise_pending_abort(call)?;
        self.cancel_wait(call.session);
        let descriptor = if self.trancount(call.session) == 0 {
            let transaction = self.new_transaction(call, true);
            let id = transaction.id;
            self.transactions.insert(id, transaction);
            self.session_mut(call.session).transaction = Some(id);
            Some(id.0)
        } else {
            None
        };
        self.session_mut(call.session).trancount += 1;
        Ok(descriptor)
    }

    /// COMMIT. Returns the descriptor of the transaction that ended, or `None` if an outer transaction is still open.
    ///
    /// # Errors
    /// 3902 without a transaction; 3930 when it is doomed; 1205 or 596 if the session was aborted while it was not
    /// running.
    pub(crate) fn commit(&mut self, call: &Call) -> Result<Option<u64>, SqlError> {
        self.raise_pending_abort(call)?;
        self.cancel_wait(call.session);
        let Some(id) = self.explicit_transaction(call.session) else { return Err(errors::no_commit()) };
        if self.transactions.get(&id).is_some_and(|transaction| transaction.doomed) {
            return Err(errors::doomed_write());
        }
        let session = self.session_mut(call.session);
        session.trancount -= 1;
        if session.trancount > 0 {
            return Ok(None);
        }
        let transaction = self.detach_transaction(call.session, id);
        self.commit_transaction(call, transaction);
        self.broker.counters.commits += 1;
        self.collect_wakes();
        Ok(Some(id.0))
    }

    /// ROLLBACK of the whole transaction, at any nesting level. Returns the descriptor of the transaction that ended.
    ///
    /// # Errors
    /// 3903 without a transaction; 1205 or 596 if the session was aborted while it was not running, which has already
    /// ended the transaction.
    pub(crate) fn rollback(&mut self, call: &Call) -> Result<Option<u64>, SqlError> {
        self.raise_pending_abort(call)?;
        self.cancel_wait(call.session);
        let Some(id) = self.explicit_transaction(call.session) else { return Err(errors::no_rollback()) };
        self.broker.counters.rollbacks += 1;
        let transaction = self.detach_transaction(call.session, id);
        self.roll_back_transaction(call, transaction);
        self.collect_wakes();
        Ok(Some(id.0))
    }

    /// SAVE TRANSACTION. A name may be reused; a rollback then goes to the latest savepoint with that name.
    ///
    /// # Errors
    /// 628 without a transaction; 3930 when it is doomed.
    pub(crate) fn save(&mut self, call: &Call, name: &str) -> Result<(), SqlError> {
        self.raise_pending_abort(call)?;
        let locks = self.locks.mark();
        let Some(transaction) = self.open_transaction(call.session) else { return Err(errors::no_save()) };
        if transaction.doomed {
            return Err(errors::doomed_write());
        }
        let mark = transaction.log.mark();
        transaction.savepoints.push(Savepoint { name: significant(name), mark, locks });
        Ok(())
    }

    /// ROLLBACK TRANSACTION to a savepoint. Undoes everything after it, including sends and receives, and removes the
    /// savepoint (measured on SQL Server 2025). `@@TRANCOUNT` is unchanged, and poison message handling does not count
    /// it (spec 6).
    ///
    /// The rows and tables that were first locked after the savepoint are released (documented). Conversation groups
    /// (spec 2.10) and application locks (measured) stay locked.
    ///
    /// # Errors
    /// 3903 without a transaction; 3931 when it is doomed; 6401 when there is no savepoint of that name.
    pub(crate) fn rollback_to(&mut self, call: &Call, name: &str) -> Result<(), SqlError> {
        self.raise_pending_abort(call)?;
        let Some(id) = self.explicit_transaction(call.session) else { return Err(errors::no_rollback()) };
        let Some(transaction) = self.transactions.get_mut(&id) else { return Err(errors::no_rollback()) };
        if transaction.doomed {
            return Err(errors::doomed_savepoint());
        }
        let wanted = significant(name);
        let Some(place) = transaction.savepoints.iter().rposition(|it| it.name == wanted) else {
            return Err(errors::no_savepoint(name));
        };

        let Savepoint { mark, locks, .. } = transaction.savepoints[place];
        transaction.savepoints.truncate(place);
        transaction.log.undo_to(mark, &mut self.state);
        self.locks.release_since(id, locks, |resource| match resource {
            Resource::Row(..) => true,
            Resource::Object(object) => self.state.tables.contains_key(object),
            Resource::Database(_) | Resource::Group(_) | Resource::Changes(_) | Resource::Application(..) => {
                false
            }
        });

        hooks::rolled_back_to_savepoint(self, call);
        self.collect_wakes();
        Ok(())
    }

    /// Whether a savepoint of that name is set in the session's transaction.
    #[cfg(test)]
    pub(crate) fn has_savepoint(&self, session: SessionId, name: &str) -> bool {
        let wanted = significant(name);
        let transaction = self.explicit_transaction(session).and_then(|id| self.transactions.get(&id));
        transaction.is_some_and(|it| it.savepoints.iter().any(|savepoint| savepoint.name == wanted))
    }

    /// `@@TRANCOUNT`
    pub(crate) fn trancount(&self, session: SessionId) -> i32 {
        self.sessions.get(&session).map_or(0, |session| session.trancount)
    }

    /// `XACT_STATE()`: 1 with an open transaction, -1 with a doomed one, 0 without one.
    pub(crate) fn xact_state(&self, session: SessionId) -> i8 {
        let transaction = self.explicit_transaction(session).and_then(|id| self.transactions.get(&id));
        transaction.map_or(0, |transaction| if transaction.doomed { -1 } else { 1 })
    }

    /// Descriptor of the session's explicit transaction.
    pub(crate) fn descriptor(&self, session: SessionId) -> Option<u64> {
        self.explicit_transaction(session).map(|id| id.0)
    }

    /// Dooms the session's transaction, so that it allows only reads and a rollback. Does nothing without a
    /// transaction.
    pub(crate) fn doom(&mut self, session: SessionId) {
        if let Some(transaction) = self.open_transaction(session) {
            transaction.doomed = true;
        }
    }

    /// Reopens, as doomed, a transaction that lost a deadlock inside a TRY block. It is empty but stays open until
    /// ROLLBACK, so that CATCH sees `XACT_STATE()` -1 (coverage 6.5).
    pub(crate) fn reopen_doomed(&mut self, call: &Call, descriptor: u64) {
        let mut transaction = Transaction::new(TxnId(descriptor), call.session, true);
        transaction.doomed = true;
        self.transactions.insert(transaction.id, transaction);
        let session = self.session_mut(call.session);
        session.transaction = Some(TxnId(descriptor));
        session.trancount = session.lost_trancount.max(1);
    }

    /// Commits a transaction: applies its effects, removes the rows it deleted, releases its locks and wakes waiting
    /// sessions.
    pub(super) fn commit_transaction(&mut self, call: &Call, mut transaction: Transaction) {
        let effects = transaction.log.take_effects();
        if !effects.is_empty() {
            let mut tx = Tx::new(self, *call, transaction, None);
            hooks::apply_effects(&mut tx, &effects);
            transaction = tx.finish();
        }
        self.count_commit(call.session, transaction.log.records());
        hooks::committing(self, call, transaction.log.records());
        self.publish_changes(transaction.log.take_changes(), call.now);
        self.settle_rows(&transaction);
        self.locks.release_all(transaction.id);
        hooks::committed(self, call, &effects);
    }

    /// Rolls back a transaction: undoes everything and releases its locks. Its receives count for poison message
    /// handling, regardless of who ended it (U-35).
    pub(super) fn roll_back_transaction(&mut self, call: &Call, mut transaction: Transaction) {
        let effects: Vec<Effect> = transaction.log.take_effects();
        transaction.log.undo_to(Mark::default(), &mut self.state);
        self.locks.release_all(transaction.id);
        hooks::rolled_back(self, call, &effects);
    }

    fn explicit_transaction(&self, session: SessionId) -> Option<TxnId> {
        let session = self.sessions.get(&session)?;
        session.transaction.filter(|_| session.trancount > 0)
    }

    fn open_transaction(&mut self, session: SessionId) -> Option<&mut Transaction> {
        let id = self.explicit_transaction(session)?;
        self.transactions.get_mut(&id)
    }

    fn detach_transaction(&mut self, session: SessionId, id: TxnId) -> Transaction {
        let session = self.session_mut(session);
        session.transaction = None;
        session.trancount = 0;
        self.transactions.remove(&id).expect("the transaction of an idle session is kept")
    }

    /// Removes the rows that the transaction has deleted, and the old versions of those that it has changed. An old
    /// version would keep its row in the indexes under its old key.
    fn settle_rows(&mut self, transaction: &Transaction) {
        for record in transaction.log.records() {
            let Undo::Row(table, id, _) = record else { continue };
            let Some(row) = self.state.tables.get(table).and_then(|data| data.get(*id)) else { continue };
            if row.deleted_by == Some(transaction.id) {
                self.state.put_row(*table, *id, None);
            } else if row.superseded.as_ref().is_some_and(|old| old.by == transaction.id)
                && let Some(data) = self.state.tables.get_mut(table)
            {
                data.drop_old_version(*id);
            }
        }
    }
}

fn significant(name: &str) -> String {
    name.chars().take(SAVEPOINT_NAME_LENGTH).collect()
}

#[cfg(test)]
#[path = "transaction_tests.rs"]
mod tests;
