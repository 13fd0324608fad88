//! A running operation: its transaction, principal and time, and all the ways to change the state.
//!
//! All data operations are methods of [`Tx`], spread over the files of this folder by concept. Each change goes through
//! a `put` function here, which writes its undo record.

use std::cell::Cell;
use std::sync::Arc;

use bytes::Bytes;
use uuid::Uuid;

use crate::engine::security::principals::user_of_login;
use crate::error::SqlError;
use crate::size_limit::SizeLimit;
use crate::value::Timestamp;

use super::core::Core;
use super::locks::{Acquired, LockDuration, LockMode, Resource};
use super::sessions::Session;
use super::statement::WaitOn;
pub(crate) use super::statement::{Call, Interrupt, Op, Wait};
use super::transaction::Transaction;
use crate::engine::broker::activation::CompletedReceive;
use crate::engine::errors;
use crate::engine::state::change_history::ChangeHistory;
use crate::engine::state::definitions::{
    Database, Effect, Endpoint, Grant, Group, Login, PermissionKey, StoredMessage, TransmissionRow, User,
};
use crate::engine::state::ids::{
    DatabaseId, LoginId, ObjectId, ObjectKey, PrincipalId, QueueKey, RowId, TableKey, TxnId,
};
use crate::engine::state::undo::{Undo, put_in_map};
use crate::engine::state::{DatabaseState, Row, State, TableData, UndoableEntity};

/// The security context of an operation in one database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Principal {
    /// The login; `None` for a user without login that is impersonated.
    pub login: Option<LoginId>,
    /// The database the user belongs to, which is the current one.
    pub database: DatabaseId,
    /// The user.
    pub user: PrincipalId,
    /// Whether it is impersonated by EXECUTE AS USER, a module or activation. It then has no permissions outside the
    /// database, unless the database is trustworthy.
    pub confined: bool,
}

/// The running operation. It ends when the function that received it returns.
pub(crate) struct Tx<'a> {
    pub(in crate::engine) core: &'a mut Core,
    pub(in crate::engine) transaction: Transaction,
    call: Call,
    principal: Principal,
    waited: Option<Wait>,
    receives: Vec<(QueueKey, CompletedReceive)>,
    /// The module whose own text is running.
    module: Option<ObjectKey>,
    /// CHANGE_TRACKING_CONTEXT of the running statement.
    pub(in crate::engine) change_context: Option<Bytes>,
    /// Temporary tables with lower ids belong to the callers of the running program.
    pub(in crate::engine) first_own_temporary: ObjectId,
    /// Whether a hint of the statement says NOWAIT.
    no_wait: Cell<bool>,
    /// Whether the running statement has read stored data.
    pub(super) has_read: bool,
    /// How many statements in the functions that it called have read stored data.
    pub(super) inner_statements: u64,
    /// How often it and those functions have searched the conversation endpoints without a handle.
    pub(super) endpoint_searches: u64,
}

impl<'a> Tx<'a> {
    pub(in crate::engine) fn new(
        core: &'a mut Core,
        call: Call,
        transaction: Transaction,
        waited: Option<Wait>,
    ) -> Tx<'a> {
        let principal = match core.sessions.get(&call.session) {
            Some(session) => session.principal(),
            None => {
                let database = transaction.background.unwrap_or(DatabaseId(1));
                Principal { login: Some(Login::SA), database, user: User::DBO, confined: false }
            }
        };
        Tx {
            core,
            transaction,
            call,
            principal,
            waited,
            receives: Vec::new(),
            module: None,
            change_context: None,
            first_own_temporary: ObjectId(0),
            no_wait: Cell::new(false),
            has_read: false,
            inner_statements: 0,
            endpoint_searches: 0,
        }
    }

    /// Sets the module whose own text the operation belongs to. The operation may use the objects of that module's
    /// owner (ownership chaining).
    pub(crate) fn run_in_module(&mut self, module: Option<ObjectKey>) {
        self.module = module;
    }

    /// Sets the principal of the operation, for a function with EXECUTE AS. The session's context does not change.
    pub(crate) fn run_as(&mut self, principal: Principal) {
        self.principal = principal;
    }

    /// Sets the lowest id of the temporary tables that belong to the running program; see [`Core::next_temporary_id`].
    pub(crate) fn own_temporary_tables_from(&mut self, first: ObjectId) {
        self.first_own_temporary = first;
    }

    /// Makes the statement fail with 1222 instead of waiting for a lock.
    pub(crate) fn refuse_to_wait(&self) {
        self.no_wait.set(true);
    }

    /// Resolves names in another database from now on, as after USE. Returns whether that database is accessible.
    pub(crate) fn look_in(&mut self, name: &str) -> bool {
        let database = self.state().database_by_name(name).map(|database| database.def.id);
        let login = self.principal.login.filter(|_| !self.principal.confined);
        let user =
            database.zip(login).and_then(|(database, login)| user_of_login(self.state(), database, login));
        let Some((database, user)) = database.zip(user) else { return false };
        self.principal = Principal { database, user, ..self.principal };
        true
    }

    /// The module whose own text is running.
    pub(crate) fn module(&self) -> Option<ObjectKey> {
        self.module
    }

    /// The time of the call.
    pub(crate) fn now(&self) -> Timestamp {
        self.call.now
    }

    /// How large a computed value may be.
    pub(crate) fn size_limit(&self) -> SizeLimit {
        self.core.size_limit
    }

    /// The calling session and the time of the call.
    pub(crate) fn call(&self) -> Call {
        self.call
    }

    /// The security context of the operation.
    pub(crate) fn principal(&self) -> &Principal {
        &self.principal
    }

    /// The current database.
    pub(crate) fn database(&self) -> DatabaseId {
        self.principal.database
    }

    /// A new uuid.
    pub(crate) fn new_uuid(&mut self) -> Uuid {
        self.core.ids.uuid()
    }

    /// Read access to the instance's stored state.
    pub(crate) fn state(&self) -> &State {
        &self.core.state
    }

    /// Read access to the session; `None` for the engine's background work.
    pub(in crate::engine) fn session(&self) -> Option<&Session> {
        self.core.sessions.get(&self.call.session)
    }

    /// The transaction's id.
    pub(crate) fn transaction(&self) -> TxnId {
        self.transaction.id
    }

    /// A database that must exist: the current one, or one found before by the same operation.
    pub(in crate::engine) fn database_state(&self, database: DatabaseId) -> &DatabaseState {
        self.state().database(database).expect("the current database of a session is not dropped")
    }

    /// Acquires a lock, or blocks until it is available.
    ///
    /// # Errors
    /// 1205 when waiting would close a cycle and this transaction is the cheapest to roll back; 1222 when it
    /// would have to wait and LOCK_TIMEOUT is 0.
    pub(crate) fn lock(&mut self, resource: Resource, mode: LockMode, duration: LockDuration) -> Op<()> {
        match self.core.locks.acquire(self.transaction.id, &resource, mode, duration) {
            Acquired::Granted => return Ok(()),
            Acquired::Queued => self.resolve_deadlocks()?,
            Acquired::StillQueued => {}
        }
        Err(self.wait_for(WaitOn::Lock(resource))?)
    }

    /// Takes a lock if that is possible without waiting.
    pub(crate) fn try_lock(&mut self, resource: Resource, mode: LockMode, duration: LockDuration) -> bool {
        self.core.locks.try_acquire(self.transaction.id, &resource, mode, duration)
    }

    /// Locks a table, queue or procedure.
    ///
    /// # Errors
    /// As [`Tx::lock`].
    pub(crate) fn lock_object(
        &mut self,
        object: ObjectKey,
        mode: LockMode,
        duration: LockDuration,
    ) -> Op<()> {
        self.lock(Resource::Object(object), mode, duration)
    }

    /// Builds the interrupt that makes the session wait, with a deadline from LOCK_TIMEOUT. A wait that continues keeps
    /// its original deadline.
    ///
    /// # Errors
    /// 1222 when LOCK_TIMEOUT is 0.
    pub(in crate::engine) fn wait_for(&mut self, on: WaitOn) -> Op<Interrupt> {
        if let Some(waited) = self.waited.take_if(|waited| waited.on == on) {
            return Ok(Interrupt::Blocked(waited));
        }
        let timeout = self.session().and_then(|session| session.info.lock_timeout);
        if self.no_wait.get() || timeout.is_some_and(|timeout| timeout.is_zero()) {
            self.core.locks.cancel_wait(self.transaction.id);
            return Err(errors::lock_timeout().into());
        }
        let deadline = timeout.map(|timeout| self.call.now.plus(timeout));
        Ok(Interrupt::Blocked(Wait { on, deadline }))
    }

    /// Records a RECEIVE or GET CONVERSATION GROUP of this statement. The queue's monitor sees it if the statement
    /// succeeds.
    pub(in crate::engine) fn note_receive(&mut self, queue: QueueKey, receive: CompletedReceive) {
        self.receives.push((queue, receive));
    }

    pub(super) fn take_receives(&mut self) -> Vec<(QueueKey, CompletedReceive)> {
        std::mem::take(&mut self.receives)
    }

    pub(super) fn finish(self) -> Transaction {
        self.transaction
    }

    /// Breaks every cycle that this transaction's wait has closed. The victim is the transaction with the lowest
    /// priority or, on a tie, the least work done.
    fn resolve_deadlocks(&mut self) -> Op<()> {
        let own = self.transaction.id;
        loop {
            let cycle = self.core.locks.cycle_of(own);
            let cost = |id: &TxnId| {
                let transaction = self.core.transactions.get(id).unwrap_or(&self.transaction);
                let priority = self
                    .core
                    .sessions
                    .get(&transaction.session)
                    .map_or(0, |it| it.settings.deadlock_priority);
                (priority, transaction.log.cost(), self.core.transactions.contains_key(id))
            };
            let Some(victim) = cycle.iter().copied().min_by_key(cost) else { return Ok(()) };
            if victim == own {
                self.core.locks.cancel_wait(own);
                self.transaction.victim = true;
                let spid = self.session().map_or(0, |session| session.info.spid);
                return Err(errors::deadlock_victim(spid).into());
            }
            self.core.condemn(victim);
        }
    }
}

/// Changes of the state, each undone with the transaction.
impl Tx<'_> {
    /// An id for a new catalog entry of an existing database.
    pub(in crate::engine) fn allocate<T: UndoableEntity>(&mut self, database: DatabaseId) -> T::Id {
        let database =
            self.core.state.databases.get_mut(&database).expect("entries are made in existing databases");
        T::catalog_mut(database).allocate()
    }

    /// Puts, replaces or removes a catalog entry.
    pub(in crate::engine) fn put<T: UndoableEntity>(
        &mut self,
        database: DatabaseId,
        id: T::Id,
        value: Option<Arc<T>>,
    ) {
        let before = self.core.state.put_entry(database, id, value);
        self.transaction.log.push(T::undo(database, id, before));
    }

    /// Puts, replaces or removes a database's own row; remove what it contains first.
    pub(in crate::engine) fn put_database(&mut self, id: DatabaseId, value: Option<Arc<Database>>) {
        let before = self.core.state.put_database(id, value);
        self.transaction.log.push(Undo::Database(id, before));
    }

    /// Puts, replaces or removes a login.
    pub(in crate::engine) fn put_login(&mut self, id: LoginId, value: Option<Arc<Login>>) {
        let before = self.core.state.logins.put(id, value);
        self.transaction.log.push(Undo::Login(id, before));
    }

    /// Puts, replaces or removes a permission.
    pub(in crate::engine) fn put_permission(&mut self, key: PermissionKey, value: Option<Grant>) {
        let before = put_in_map(&mut self.core.state.permissions, key, value);
        self.transaction.log.push(Undo::Permission(key, before));
    }

    /// Puts, replaces or removes an endpoint.
    pub(in crate::engine) fn put_endpoint(&mut self, handle: Uuid, value: Option<Arc<Endpoint>>) {
        let before = self.core.state.put_endpoint(handle, value);
        self.transaction.log.push(Undo::Endpoint(handle, before));
    }

    /// Puts, replaces or removes a conversation group.
    pub(in crate::engine) fn put_group(&mut self, id: Uuid, value: Option<Arc<Group>>) {
        let before = put_in_map(&mut self.core.state.groups, id, value);
        self.transaction.log.push(Undo::Group(id, before));
    }

    /// Puts, replaces or removes a message of a queue.
    pub(in crate::engine) fn put_message(
        &mut self,
        queue: QueueKey,
        order: i64,
        value: Option<Arc<StoredMessage>>,
    ) {
        let before = self.core.state.put_message(queue, order, value);
        self.transaction.log.push(Undo::Message(queue, order, before));
    }

    /// Replaces receivable messages with versions marked as taken by this transaction.
    pub(in crate::engine) fn put_taken_messages(&mut self, queue: QueueKey, taken: Vec<Arc<StoredMessage>>) {
        for before in self.core.state.put_taken_messages(queue, taken) {
            self.transaction.log.push(Undo::Message(queue, before.queuing_order, Some(before)));
        }
    }

    /// Allocates an order number for a new row of the transmission queue.
    pub(in crate::engine) fn allocate_transmission(&mut self) -> i64 {
        self.core.state.transmission.allocate_order()
    }

    /// Puts, replaces or removes a row of the transmission queue.
    pub(in crate::engine) fn put_transmission(&mut self, order: i64, value: Option<Arc<TransmissionRow>>) {
        let before = self.core.state.transmission.put(order, value);
        self.transaction.log.push(Undo::Transmission(order, before));
    }

    /// Puts, replaces or removes a row of a table.
    pub(in crate::engine) fn put_row(&mut self, table: TableKey, id: RowId, value: Option<Arc<Row>>) {
        let before = self.core.state.put_row(table, id, value);
        self.transaction.log.push(Undo::Row(table, id, before));
    }

    /// Puts, replaces or removes the whole content of a table.
    pub(in crate::engine) fn put_table(&mut self, table: TableKey, value: Option<TableData>) {
        let before = self.core.state.put_table(table, value.map(Box::new));
        self.transaction.log.push(Undo::Table(table, before));
    }

    /// Begins or ends the tracking of a table's changes.
    pub(in crate::engine) fn put_changes(&mut self, table: TableKey, value: Option<ChangeHistory>) {
        if value.is_some() || self.state().is_tracked(table) {
            let before = self.core.state.put_changes(table, value.map(Box::new));
            self.transaction.log.push(Undo::Changes(table, before));
        }
    }

    /// Adds something to do when the transaction commits.
    pub(in crate::engine) fn push_effect(&mut self, effect: Effect) {
        self.transaction.log.push_effect(effect);
    }

    /// Rejects writes in a doomed transaction. Operations call this before their first change. An operation that does
    /// not is undone by [`Core::statement`], which raises the same error.
    ///
    /// # Errors
    /// 3930
    pub(in crate::engine) fn require_writable(&self) -> Result<(), SqlError> {
        if self.transaction.doomed { Err(errors::doomed_write()) } else { Ok(()) }
    }
}
