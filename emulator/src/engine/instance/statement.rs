//! The lifecycle of a statement: it completes, fails and is undone, or has to wait and is run again.
//!
//! Nothing here waits. A statement that cannot continue is undone and returns [`Step::Blocked`], and its session waits
//! outside the engine.

use super::core::Core;
use super::locks::Resource;
use super::transaction::Transaction;
use super::tx::{Principal, Tx};
use crate::engine::broker::hooks;
use crate::engine::errors;
use crate::engine::state::ids::{DatabaseId, QueueKey, SessionId, TxnId};
use crate::engine::state::undo::Mark;
use crate::error::SqlError;
use crate::value::Timestamp;

/// The calling session and the time of the call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Call {
    /// The session; its security context is what permissions are checked for.
    pub session: SessionId,
    /// The time of the call.
    pub now: Timestamp,
}

/// Why an operation inside a statement did not finish.
#[derive(Debug)]
pub(crate) enum Interrupt {
    /// It failed.
    Error(SqlError),
    /// It has to wait.
    Blocked(Wait),
}

impl From<SqlError> for Interrupt {
    fn from(error: SqlError) -> Interrupt {
        Interrupt::Error(error)
    }
}

/// What operations inside a statement return.
pub(crate) type Op<T> = Result<T, Interrupt>;

/// Outcome of a statement that did not fail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Step<T> {
    /// It completed.
    Done(T),
    /// It was undone and must be run again when the wait is over.
    Blocked(Wait),
}

/// What a session waits for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Wait {
    /// The resource or condition waited for.
    pub on: WaitOn,
    /// End of the wait by LOCK_TIMEOUT (1222); `None` waits without limit.
    pub deadline: Option<Timestamp>,
}

/// The things a session waits for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum WaitOn {
    /// A lock. The request is in the queue of that resource.
    Lock(Resource),
    /// A message in the queue.
    Queue(QueueKey),
    /// Other sessions leaving the database.
    DatabaseInUse(DatabaseId),
}

impl Core {
    /// Runs one leaf operation.
    ///
    /// `f` runs inside the session's transaction, or in an autocommit transaction of its own. If it fails, its changes
    /// are undone, which also ends an autocommit transaction. If it blocks, its changes are undone too, its statement
    /// locks are released, and its pending lock request keeps its place. The session then runs it again after being
    /// woken, or stops waiting with [`Core::cancel_wait`]. If it finishes, an autocommit transaction commits.
    ///
    /// # Errors
    /// Any error from `f`; 3930 when it has written in a doomed transaction; 1205 when the transaction was chosen as
    /// deadlock victim, here or since the last call; 596 when the session was killed. After 1205 and 596 the
    /// transaction is rolled back.
    pub(crate) fn statement<T>(
        &mut self,
        call: &Call,
        f: impl FnOnce(&mut Tx<'_>) -> Op<T>,
    ) -> Result<Step<T>, SqlError> {
        self.raise_pending_abort(call)?;
        let waited = self.sessions.get_mut(&call.session).and_then(|session| session.wait.take());
        let transaction = self.take_transaction(call);
        let mark = transaction.log.mark();

        let mut tx = Tx::new(self, *call, transaction, waited);
        let mut outcome = f(&mut tx);
        if outcome.is_ok() && tx.transaction.doomed && tx.transaction.log.mark() != mark {
            outcome = Err(errors::doomed_write().into());
        }
        if outcome.is_ok()
            && let Err(error) = tx.require_no_read_only_change(mark)
        {
            outcome = Err(error.into());
        }

        let receives = tx.take_receives();
        // A blocked statement counts when it runs again.
        if !matches!(outcome, Err(Interrupt::Blocked(_))) {
            let uses_data = tx.has_read || !receives.is_empty() || tx.transaction.log.mark() != mark;
            let statements = u64::from(uses_data) + tx.inner_statements;
            tx.core.count_statements(call.session, statements, tx.endpoint_searches);
        }

        let transaction = tx.finish();
        let outcome = match outcome {
            Ok(value) => {
                hooks::statement_done(self, call, &receives);
                self.finish_statement(call, transaction);
                Ok(Step::Done(value))
            }
            Err(interrupt) => self.interrupt_statement(call, transaction, mark, interrupt).map(Step::Blocked),
        };
        self.collect_wakes();
        outcome
    }

    /// Reads the catalog as the session sees it. `f` must not lock or change anything, because it does not run in a
    /// real transaction.
    pub(crate) fn look<T>(&mut self, call: &Call, f: impl FnOnce(&mut Tx<'_>) -> T) -> T {
        let nothing = Transaction::new(TxnId(0), call.session, false);
        let mut tx = Tx::new(self, *call, nothing, None);
        // A killed session can outlive its database. It sees master until a statement fails with 596.
        if tx.state().database(tx.database()).is_none() {
            let in_master = Principal { database: DatabaseId(1), ..*tx.principal() };
            tx.run_as(in_master);
        }
        f(&mut tx)
    }

    /// Runs engine work outside any session, in a transaction of its own as `dbo` of `database`: timers,
    /// lifetimes, delivery retries.
    ///
    /// # Errors
    /// Any error from `f`, in which case everything is undone. Engine work takes no locks that others can hold, so
    /// blocking is an error.
    pub(in crate::engine) fn background<T>(
        &mut self,
        database: DatabaseId,
        now: Timestamp,
        f: impl FnOnce(&mut Tx<'_>) -> Op<T>,
    ) -> Result<T, SqlError> {
        let call = Call { session: SessionId::SYSTEM, now };
        let mut transaction = self.new_transaction(&call, false);
        transaction.background = Some(database);

        let mut tx = Tx::new(self, call, transaction, None);
        let outcome = f(&mut tx);
        let transaction = tx.finish();

        let done = match outcome {
            Ok(value) => {
                self.commit_transaction(&call, transaction);
                Ok(value)
            }
            Err(interrupt) => {
                self.roll_back_transaction(&call, transaction);
                Err(match interrupt {
                    Interrupt::Error(error) => error,
                    Interrupt::Blocked(_) => errors::lock_timeout(),
                })
            }
        };

        self.collect_wakes();
        done
    }

    /// Cancels the session's wait because its deadline has passed or its request was cancelled. Anything granted to it
    /// in the meantime goes to the next waiter.
    pub(crate) fn cancel_wait(&mut self, session: SessionId) {
        let Some(entry) = self.sessions.get_mut(&session) else { return };
        entry.wait = None;
        if let Some(id) = entry.transaction {
            self.locks.cancel_wait(id);
            self.locks.release_statement(id);
            if entry.trancount == 0 {
                entry.transaction = None;
                self.transactions.remove(&id);
                self.locks.release_all(id);
            }
        }
        hooks::cancel_queue_wait(self, session);
        self.wakes.remove(&session);
        self.collect_wakes();
    }

    /// Rolls back whatever transaction the session has, explicit or blocked.
    pub(in crate::engine) fn abandon_transaction(&mut self, call: &Call) {
        hooks::cancel_queue_wait(self, call.session);
        let Some(session) = self.sessions.get_mut(&call.session) else { return };
        session.wait = None;
        session.trancount = 0;
        let open = session.transaction.take();
        if let Some(transaction) = open.and_then(|id| self.transactions.remove(&id)) {
            self.roll_back_transaction(call, transaction);
        }
    }

    /// The session's open transaction, or a new one for this statement alone.
    fn take_transaction(&mut self, call: &Call) -> Transaction {
        let open = self.sessions.get(&call.session).and_then(|session| session.transaction);
        open.and_then(|id| self.transactions.remove(&id)).unwrap_or_else(|| self.new_transaction(call, false))
    }

    fn keep_transaction(&mut self, call: &Call, mut transaction: Transaction) {
        if transaction.log.mark() != Mark::default() {
            transaction.first_write.get_or_insert(call.now);
        }
        if let Some(session) = self.sessions.get_mut(&call.session) {
            session.transaction = Some(transaction.id);
            self.transactions.insert(transaction.id, transaction);
        }
    }

    fn finish_statement(&mut self, call: &Call, transaction: Transaction) {
        self.locks.cancel_wait(transaction.id);
        if transaction.explicit {
            self.locks.release_statement(transaction.id);
            self.keep_transaction(call, transaction);
        } else {
            self.forget_transaction(call);
            self.commit_transaction(call, transaction);
        }
    }

    /// Undoes a statement that failed or blocked, and returns the wait or the error.
    fn interrupt_statement(
        &mut self,
        call: &Call,
        mut transaction: Transaction,
        mark: Mark,
        interrupt: Interrupt,
    ) -> Result<Wait, SqlError> {
        transaction.log.undo_to(mark, &mut self.state);
        match interrupt {
            Interrupt::Blocked(wait) => {
                let wait = self.block(call, transaction, wait);
                self.deliver_errors(call.now, |late| late.session() == call.session);
                Ok(wait)
            }
            Interrupt::Error(error) => Err(self.fail_statement(call, transaction, error)),
        }
    }

    fn fail_statement(&mut self, call: &Call, transaction: Transaction, error: SqlError) -> SqlError {
        self.locks.cancel_wait(transaction.id);
        if transaction.explicit && !transaction.victim {
            self.locks.release_statement(transaction.id);
            self.keep_transaction(call, transaction);
            return error;
        }
        if transaction.victim {
            let session = self.session_mut(call.session);
            session.lost_trancount = session.trancount;
        }
        self.forget_transaction(call);
        self.roll_back_transaction(call, transaction);
        error
    }

    fn block(&mut self, call: &Call, transaction: Transaction, wait: Wait) -> Wait {
        self.locks.release_statement(transaction.id);
        if !matches!(wait.on, WaitOn::Lock(_)) {
            self.locks.cancel_wait(transaction.id);
        }
        self.keep_transaction(call, transaction);
        if let Some(session) = self.sessions.get_mut(&call.session) {
            session.wait = Some(wait.clone());
        }
        wait
    }

    fn forget_transaction(&mut self, call: &Call) {
        if let Some(session) = self.sessions.get_mut(&call.session) {
            session.transaction = None;
            session.trancount = 0;
        }
    }
}
