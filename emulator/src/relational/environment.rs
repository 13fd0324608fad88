//! The session state that a statement can access: variables, `@@` functions and session properties.
//!
//! The interpreter implements [`Environment`]. Its methods never take locks or wait.

use std::collections::{HashMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;

use super::expression::scope::NameCase;
use crate::engine::{DatabaseId, ObjectKey, RowId, TableKey, Tx};
use crate::error::SqlError;
use crate::relational::dml::ChangedColumns;
use crate::relational::errors;
use crate::relational::row_security::RowTest;
use crate::relational::tables::variable::TableVariable;
use crate::relational::xml::Documents;
use crate::tsql::ast::cursor::CursorName;
use crate::tsql::ast::query::TableHint;
use crate::tsql::ast::{Expr, Ident};
use crate::value::{NamedCollation, SqlType, Timestamp, Value};

/// All session state that expressions and statements read and write.
pub(crate) trait Environment {
    /// Returns the type and value of the variable `@name`. The name includes the `@` and is case-insensitive. On
    /// `None`, the caller raises [`Environment::unknown_variable`].
    fn variable(&self, name: &str) -> Option<(&SqlType, &Value)>;

    /// Returns the error for a name that [`Environment::variable`] does not find.
    fn unknown_variable(&self, name: &str) -> SqlError {
        errors::undeclared_variable(name)
    }

    /// Returns the CURSOR_STATUS of a cursor. `scope` is `local`, `global` or `variable`.
    fn cursor_status(&self, scope: &str, name: &str) -> i16 {
        let _ = (scope, name);
        -3
    }

    /// Stores a value that already has the variable's type.
    ///
    /// # Errors
    /// Validation errors, for typed xml.
    fn set_variable(&mut self, name: &str, value: Value) -> Result<(), SqlError>;

    /// The table variable `@name`; `None` raises 1087.
    fn table_variable(&self, name: &str) -> Option<&TableVariable>;

    /// The table variable that an argument names.
    fn table_in(&self, argument: &Expr) -> Option<&TableVariable> {
        match argument {
            Expr::Variable(name) => self.table_variable(name.as_str()),
            _ => None,
        }
    }

    /// Returns a mutable reference to the table variable `@name`.
    fn table_variable_mut(&mut self, name: &str) -> Option<&mut TableVariable>;

    /// Like [`table_variable_mut`](Self::table_variable_mut) for a caller that only inserts, which is cheaper to undo.
    fn table_variable_to_extend(&mut self, name: &str) -> Option<&mut TableVariable> {
        self.table_variable_mut(name)
    }

    /// Returns the type and value of `@@name` (the name includes `@@`), or `None` if it does not exist (137).
    fn global(&self, name: &str) -> Option<(SqlType, Value)>;

    /// Facts about the session.
    fn session(&self) -> &SessionFacts;

    /// Whether a missing table may still be created, because the statement is only being compiled. The environment
    /// records that the statement is not fully bound; it is bound again when it runs.
    fn may_come_later(&mut self) -> bool {
        false
    }

    /// The columns named by the statement that fired the running trigger; `None` outside of triggers.
    fn changed_columns(&self) -> Option<&ChangedColumns> {
        None
    }

    /// Called when an INSERT adds rows to a table without an identity column. `SCOPE_IDENTITY()` and `@@IDENTITY`
    /// become NULL.
    fn identity_cleared(&mut self) {}

    /// Whether an AFTER trigger is running or being compiled.
    fn in_after_trigger(&self) -> bool {
        false
    }

    /// Notes that an aggregate has skipped a NULL, which gives warning 8153.
    fn note_skipped_null(&mut self) {}

    /// Notes that the statement reads a table, a queue or a view.
    fn note_table(&mut self) {}

    /// Returns the current row of a cursor, for `WHERE CURRENT OF`.
    ///
    /// # Errors
    /// 16916 if the cursor does not exist, 16917 if it is closed, 16929 if it is read-only, 16931 if it is not
    /// positioned on a row.
    fn cursor_place(&self, cursor: &CursorName) -> Result<CursorPlace, SqlError> {
        let _ = cursor;
        Err(SqlError::unsupported("WHERE CURRENT OF here"))
    }

    /// Counts a row, or a statement in a function, so that a long-running statement can be cancelled.
    ///
    /// # Errors
    /// 3617 if the client has cancelled the request or disconnected.
    fn note_work(&mut self) -> Result<(), SqlError> {
        Ok(())
    }

    /// The current nesting depth of user-defined functions.
    fn function_depth(&self) -> usize {
        0
    }

    /// Records the identity value that an INSERT gave a row, for `SCOPE_IDENTITY()` and `@@IDENTITY`.
    fn identity_inserted(&mut self, value: i64);
}

/// The table row on which a cursor is positioned.
#[derive(Debug, Clone)]
pub(crate) struct CursorPlace {
    /// The table.
    pub(crate) table: TableKey,
    /// The row.
    pub(crate) id: RowId,
    /// The columns of FOR UPDATE OF; empty means all columns.
    pub(crate) columns: Vec<Ident>,
}

/// The session properties that built-in functions return.
#[derive(Debug, Clone)]
pub(crate) struct SessionFacts {
    /// Login the session acts as (`SUSER_SNAME()`).
    pub(crate) login: Arc<str>,
    /// Login that opened the session (`ORIGINAL_LOGIN()`).
    pub(crate) original_login: Arc<str>,
    /// Database user it acts as (`USER_NAME()`).
    pub(crate) user: Arc<str>,
    /// Current database.
    pub(crate) database: DatabaseId,
    /// Its name.
    pub(crate) database_name: Arc<str>,
    /// Session number (`@@SPID`).
    pub(crate) spid: i32,
    /// Host name the client gave.
    pub(crate) host: Arc<str>,
    /// Program name the client gave.
    pub(crate) application: Arc<str>,
    /// Name of the server.
    pub(crate) server_name: Arc<str>,
    /// Time of the statement, UTC; the emulator's time zone is UTC.
    pub(crate) now: Timestamp,
    /// The error whose CATCH block is running.
    pub(crate) error: Option<SqlError>,
    /// `XACT_STATE()`: 1, 0 or -1.
    pub(crate) xact_state: i8,
    /// `SCOPE_IDENTITY()`
    pub(crate) scope_identity: Option<i64>,
    /// Table that `SET IDENTITY_INSERT .. ON` named.
    pub(crate) identity_insert: Option<TableKey>,
    /// First day of the week, 1 for Monday to 7 for Sunday (`SET DATEFIRST`).
    pub(crate) date_first: u8,
    /// `SESSION_CONTEXT()`
    pub(crate) context: Arc<SessionContext>,
    /// `CONTEXT_INFO()`
    pub(crate) context_info: Option<Bytes>,
    /// The triggers that are running inside each other, the innermost last.
    pub(crate) triggers: Arc<[ObjectKey]>,
    /// Id of the running procedure or trigger (`@@PROCID`), 0 outside.
    pub(crate) module: i32,
}

impl SessionFacts {
    /// The innermost trigger that is running.
    pub(crate) fn running_trigger(&self) -> Option<ObjectKey> {
        self.triggers.last().copied()
    }
}

/// The values that `sp_set_session_context` stores for a session. Keys are compared exactly as written.
pub(crate) type SessionContext = HashMap<Arc<str>, ContextValue>;

/// One value of the session context.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ContextValue {
    /// The value.
    pub(crate) value: Value,
    /// Whether the value is read-only until the session is reset.
    pub(crate) read_only: bool,
}

/// ANSI_WARNINGS in `@@OPTIONS`.
pub(crate) const ANSI_WARNINGS: i32 = 8;
/// ARITHABORT in `@@OPTIONS`.
pub(crate) const ARITHABORT: i32 = 64;
/// NUMERIC_ROUNDABORT in `@@OPTIONS`.
pub(crate) const NUMERIC_ROUNDABORT: i32 = 8192;

/// What evaluation needs besides rows: the session and the running operation.
pub(crate) struct Context<'c, 't> {
    /// The session.
    pub(crate) env: &'c mut dyn Environment,
    /// The running operation.
    pub(crate) tx: &'c mut Tx<'t>,
    /// The xml documents that the statement is using.
    pub(crate) documents: Documents,
    /// The sequence values generated for the current row.
    pub(crate) sequence_values: Vec<(ObjectKey, Value)>,
    /// The sequence values generated for each row of an INSERT. The row's defaults get the same values.
    pub(crate) drawn_by_row: VecDeque<Vec<(ObjectKey, Value)>>,
    /// How many NEXT VALUE FOR have been bound so far.
    pub(crate) sequences_bound: usize,
    /// The tables that have been bound, if a caller asked to collect them.
    pub(crate) tables_bound: Option<Vec<TableKey>>,
    /// The security predicates that have been bound.
    pub(crate) row_tests: Vec<Rc<RowTest>>,
    /// The hints on the views whose queries are being bound.
    pub(crate) view_hints: Vec<TableHint>,
    /// Whether the query of an EXISTS is being bound, whose select list is not read.
    pub(crate) in_exists: bool,
    /// The collation of the current database.
    pub(crate) collation: NamedCollation,
    /// How names of columns compare there.
    pub(crate) name_case: NameCase,
}

impl<'c, 't> Context<'c, 't> {
    /// Creates the context for one statement.
    pub(crate) fn new(env: &'c mut dyn Environment, tx: &'c mut Tx<'t>) -> Context<'c, 't> {
        let database = tx.state().database(tx.database()).map(|database| &*database.def);
        let collation = database.map(|database| database.collation).unwrap_or_default();
        let name_case = NameCase::of(database);
        Context {
            env,
            tx,
            documents: Documents::default(),
            sequence_values: Vec::new(),
            drawn_by_row: VecDeque::new(),
            sequences_bound: 0,
            tables_bound: None,
            row_tests: Vec::new(),
            view_hints: Vec::new(),
            in_exists: false,
            collation,
            name_case,
        }
    }

    /// Whether any of these bits of `@@OPTIONS` is on; outside a session, whether it is by default.
    pub(crate) fn has_option(&self, bits: i32) -> bool {
        match self.env.global("@@OPTIONS") {
            Some((_, Value::Int(options))) => options & bits != 0,
            _ => (ANSI_WARNINGS | ARITHABORT) & bits != 0,
        }
    }

    /// The compatibility level of the current database.
    pub(crate) fn compatibility_level(&self) -> u8 {
        self.tx.state().database(self.tx.database()).map_or(u8::MAX, |it| it.def.compatibility_level())
    }

    /// With ANSI_WARNINGS and ARITHABORT both off, overflow and division by zero are NULL.
    ///
    /// # Errors
    /// Any other error of `result`.
    pub(crate) fn null_on_overflow(&self, result: Result<Value, SqlError>) -> Result<Value, SqlError> {
        match result {
            Err(SqlError { number: 220 | 232 | 8115 | 8134, .. })
                if !self.has_option(ANSI_WARNINGS | ARITHABORT) =>
            {
                Ok(Value::Null)
            }
            result => result,
        }
    }

    /// Fails if NEXT VALUE FOR has been bound since `sequences_bound` was `before`.
    ///
    /// # Errors
    /// The error that `error` returns.
    pub(crate) fn no_sequence_since(&self, before: usize, error: fn() -> SqlError) -> Result<(), SqlError> {
        if self.sequences_bound == before { Ok(()) } else { Err(error()) }
    }
}
