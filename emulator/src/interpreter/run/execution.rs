//! The execution of one request: its session state, result sink and cancellation, and the helpers that statements use.

use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::error_effects::{self, Origin};
use crate::engine::ObjectKey;
use crate::error::SqlError;
use crate::interpreter::errors;
use crate::interpreter::procedures::ModuleCaller;
use crate::interpreter::session::state::SessionState;
use crate::interpreter::statements::ddl_events::Definition;
use crate::output::{Change, Command, Event, ResultSink};
use crate::value::{Column, Value};

/// One request while it runs.
pub(crate) struct Execution<'a> {
    /// The session.
    pub(in crate::interpreter) state: &'a mut SessionState,
    /// Receives the request's output.
    pub(in crate::interpreter) sink: &'a mut (dyn ResultSink + 'a),
    /// Asks the request to stop.
    pub(in crate::interpreter) cancel: &'a CancellationToken,
    /// Whether a TRY block of a caller catches what the running frame does not.
    pub(in crate::interpreter) guarded: bool,
    /// The module whose own text is running. It may use objects that have the same owner (ownership chaining).
    pub(in crate::interpreter) module: Option<ObjectKey>,
    /// Who called the innermost procedure or trigger; `None` outside of one.
    pub(in crate::interpreter) caller: Option<ModuleCaller>,
    /// Whether statements are reported as parts of a procedure.
    pub(in crate::interpreter) in_procedure: bool,
    /// Whether a result set has begun and its statement has not ended yet.
    pub(in crate::interpreter) is_in_result: bool,
    /// Whether the rows it returns are inserted by INSERT .. EXEC, which does not nest.
    pub(in crate::interpreter) returns_rows_to_insert: bool,
    /// The running DDL statement, for subscribers to DDL events.
    pub(in crate::interpreter) definition: Option<Definition>,
    /// Steps run since this task last yielded.
    pub(in crate::interpreter) steps: u32,
}

/// Why a statement or program stopped.
#[derive(Debug)]
pub(in crate::interpreter) enum Stop {
    /// An error that has not been reported to the client yet.
    Error(Raised),
    /// The client cancelled the request, or is gone.
    Cancelled,
    /// The request ends. Its error has already been reported.
    Abort,
}

/// An error that is propagating until it is caught or reported.
#[derive(Debug)]
pub(in crate::interpreter) struct Raised {
    /// The error.
    pub(in crate::interpreter) error: SqlError,
    /// Where it came from.
    pub(in crate::interpreter) origin: Origin,
    /// Whether it propagated out of a procedure or dynamic batch. If so, the caller's TRY block always catches it.
    pub(in crate::interpreter) from_callee: bool,
    /// The number passed to RAISERROR, if no message has that number. `@@ERROR` shows it.
    pub(in crate::interpreter) asked_for: Option<i32>,
    /// Errors that are reported before this one, unless it is caught.
    pub(in crate::interpreter) preceding: Vec<SqlError>,
}

impl Stop {
    /// An error raised by RAISERROR or THROW.
    pub(in crate::interpreter) fn raised(error: SqlError, origin: Origin) -> Stop {
        Stop::Error(Raised { error, origin, from_callee: false, asked_for: None, preceding: Vec::new() })
    }

    /// Marks an error as coming from a definition (`Origin::Definition`). Other stops are unchanged.
    pub(in crate::interpreter) fn of_definition(self) -> Stop {
        match self {
            Stop::Error(raised) => Stop::Error(Raised { origin: Origin::Definition, ..raised }),
            stop => stop,
        }
    }

    /// A compile error in a text that a statement runs. A TRY block around that statement catches it.
    pub(in crate::interpreter) fn from_callee(error: SqlError) -> Stop {
        Stop::from_callee_after(Vec::new(), error)
    }

    /// Like `from_callee`, with the errors that precede the last one.
    pub(in crate::interpreter) fn from_callee_after(preceding: Vec<SqlError>, error: SqlError) -> Stop {
        let origin = Origin::Compiling;
        Stop::Error(Raised { error, origin, from_callee: true, asked_for: None, preceding })
    }
}

impl From<SqlError> for Stop {
    fn from(error: SqlError) -> Stop {
        Stop::raised(error, Origin::Statement)
    }
}

/// The result of a successful statement.
#[derive(Debug, Clone, Copy)]
pub(in crate::interpreter) struct Done {
    /// Its kind, for the client.
    pub(in crate::interpreter) command: Command,
    /// Rows it returned or changed, for the client.
    pub(in crate::interpreter) count: Option<u64>,
    /// The new value of `@@ROWCOUNT`; `None` leaves it unchanged.
    pub(in crate::interpreter) row_count: Option<i64>,
    /// What `@@ERROR` becomes: 0, except after RAISERROR WITH SETERROR.
    pub(in crate::interpreter) error_number: i32,
    /// Whether the statement's completion is reported to the client.
    pub(in crate::interpreter) told: bool,
}

impl Done {
    /// A statement without rows, after which `@@ROWCOUNT` is 0.
    pub(in crate::interpreter) const PLAIN: Done =
        Done { command: Command::Other, count: None, row_count: Some(0), error_number: 0, told: true };

    /// An assignment, which counts as a SELECT of one row.
    pub(in crate::interpreter) const ASSIGNED: Done = Done::rows(Command::Select, 1);

    /// A statement that is not reported to the client and leaves `@@ROWCOUNT` unchanged.
    pub(in crate::interpreter) const SILENT: Done = Done { row_count: None, told: false, ..Done::PLAIN };

    /// A statement that returned or changed that many rows.
    pub(in crate::interpreter) const fn rows(command: Command, count: usize) -> Done {
        Done { command, count: Some(count as u64), row_count: Some(count as i64), ..Done::PLAIN }
    }
}

impl<'a> Execution<'a> {
    /// Creates the execution for a new request.
    pub(crate) fn new(
        state: &'a mut SessionState,
        sink: &'a mut (dyn ResultSink + 'a),
        cancel: &'a CancellationToken,
    ) -> Execution<'a> {
        Execution {
            state,
            sink,
            cancel,
            guarded: false,
            module: None,
            caller: None,
            in_procedure: false,
            is_in_result: false,
            returns_rows_to_insert: false,
            definition: None,
            steps: 0,
        }
    }

    /// Sends one event to the client.
    pub(in crate::interpreter) fn emit(&mut self, event: Event) {
        self.sink.emit(event);
    }

    /// Flushes buffered output if the sink is full. If the reader is gone, the request is cancelled.
    pub(in crate::interpreter) async fn drain(&mut self) -> Result<(), Stop> {
        if self.sink.is_full() { self.flush().await } else { Ok(()) }
    }

    /// Flushes as much buffered output as fills whole packets.
    pub(in crate::interpreter) async fn flush(&mut self) -> Result<(), Stop> {
        self.sink.flush().await.map_err(|_| Stop::Cancelled)
    }

    /// Flushes all buffered output.
    pub(in crate::interpreter) async fn flush_all(&mut self) -> Result<(), Stop> {
        self.sink.flush_all().await.map_err(|_| Stop::Cancelled)
    }

    /// Sends a result set.
    pub(in crate::interpreter) async fn send_rows(
        &mut self,
        columns: Arc<[Column]>,
        rows: Vec<Vec<Value>>,
    ) -> Result<(), Stop> {
        self.emit(Event::Columns(columns));
        self.is_in_result = true;
        for row in rows {
            self.emit(Event::Row(row));
            self.drain().await?;
        }
        Ok(())
    }

    /// Sends the rows that a statement returned before it failed. If a TRY block catches the error, the result set ends
    /// here with a count of 0 (measured). Otherwise the error ends the result set.
    pub(in crate::interpreter) async fn send_rows_before_failure(
        &mut self,
        command: Command,
        columns: Arc<[Column]>,
        rows: Vec<Vec<Value>>,
    ) -> Result<(), Stop> {
        self.send_rows(columns, rows).await?;
        if self.guarded {
            let count = (!self.state.options.no_count).then_some(0);
            self.statement_done(command, count, false);
        }
        Ok(())
    }

    /// Records a successful statement in the session state and reports it to the client.
    pub(in crate::interpreter) async fn finish(&mut self, done: Done) -> Result<(), Stop> {
        self.state.last_error = done.error_number;
        if let Some(count) = done.row_count {
            self.state.row_count = count;
        }
        if done.told {
            let count = done.count.filter(|_| !self.state.options.no_count);
            self.statement_done(done.command, count, false);
        }
        self.drain().await
    }

    /// Reports an error, and the failure of its statement, to the client.
    pub(in crate::interpreter) fn tell(&mut self, error: SqlError) {
        self.tell_and_roll_back(error, false);
    }

    /// Like `tell`, but also rolls back if the error ends the transaction. The rollback is reported before the end of
    /// the statement, because some drivers stop reading there.
    pub(in crate::interpreter) fn tell_and_roll_back(&mut self, error: SqlError, ends_transaction: bool) {
        let notice =
            error_effects::ends_with_a_notice(&error).then(|| errors::statement_terminated(error.line));
        self.emit(Event::Error(error));
        if let Some(notice) = notice {
            self.emit(Event::Info(notice));
        }
        if ends_transaction {
            self.roll_back_all();
        }
        self.statement_done(Command::Other, None, true);
    }

    /// Reports the errors that precede an uncaught error.
    pub(in crate::interpreter) fn tell_preceding(&mut self, raised: &mut Raised, line: u32) {
        for error in std::mem::take(&mut raised.preceding) {
            self.emit(Event::Error(error.at_line(line)));
        }
    }

    /// Notifies the client that a transaction began.
    pub(in crate::interpreter) fn transaction_began(&mut self, descriptor: u64) {
        self.state.transaction = Some(descriptor);
        self.emit(Event::Change(Change::TransactionBegun(descriptor)));
    }

    /// Notifies the client that its transaction committed, if it was notified that the transaction began.
    pub(in crate::interpreter) fn transaction_committed(&mut self, descriptor: u64) {
        if self.state.transaction.take().is_none() {
            return;
        }
        self.emit(Event::Change(Change::TransactionCommitted(descriptor)));
    }

    /// Notifies the client that its transaction was rolled back. The client is never notified about a transaction that
    /// only covers one statement and its triggers.
    pub(in crate::interpreter) fn transaction_rolled_back(&mut self, descriptor: u64) {
        if self.state.transaction.take().is_none() {
            return;
        }
        self.emit(Event::Change(Change::TransactionRolledBack(descriptor)));
    }

    /// Notifies the client if the engine rolled back its transaction (deadlock, KILL).
    pub(in crate::interpreter) fn notice_lost_transaction(&mut self) {
        let open = self.trancount() > 0;
        if let Some(descriptor) = self.state.transaction.filter(|_| !open) {
            self.transaction_rolled_back(descriptor);
        }
    }

    /// Rolls back any open transaction and notifies the client.
    pub(in crate::interpreter) fn roll_back_all(&mut self) {
        if self.trancount() == 0 {
            return;
        }
        let call = self.state.call();
        let rolled_back = self.state.instance.call(|core| core.rollback(&call));
        if let Ok(Some(descriptor)) = rolled_back {
            self.transaction_rolled_back(descriptor);
        }
    }

    /// Restricts the next operation's DDL event to the name at index `change` in the statement's list.
    pub(in crate::interpreter) fn make_only(&mut self, change: usize) {
        if let Some(definition) = &mut self.definition {
            definition.make_only(change);
        }
    }

    /// `@@TRANCOUNT`
    pub(in crate::interpreter) fn trancount(&self) -> i32 {
        let session = self.state.id;
        self.state.instance.look(|core| core.trancount(session))
    }

    fn statement_done(&mut self, command: Command, count: Option<u64>, failed: bool) {
        let in_procedure = self.in_procedure;
        // Under NOCOUNT, a procedure reports the end of a statement only after a result set or an error (measured).
        let ends_result = std::mem::take(&mut self.is_in_result);
        if in_procedure && self.state.options.no_count && !ends_result && !failed {
            return;
        }
        self.emit(Event::StatementDone { command, count, in_procedure, failed });
    }
}
