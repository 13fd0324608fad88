//! What a statement knows of its session: variables, `@@` functions, facts.
//!
//! The interpreter implements [`Environment`]; nothing behind it takes locks or waits.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;

use super::expression::scope::NameCase;
use crate::engine::{DatabaseId, ObjectKey, RowId, TableKey, Tx};
use crate::error::SqlError;
use crate::relational::dml::ChangedColumns;
use crate::relational::errors;
use crate::relational::tables::variable::TableVariable;
use crate::relational::xml::Documents;
use crate::tsql::ast::cursor::CursorName;
use crate::tsql::ast::{Expr, Ident};
use crate::value::{NamedCollation, SqlType, Timestamp, Value};

/// Everything session-bound that expressions and statements read and write.
pub(crate) trait Environment {
    /// Type and value of the variable `@name` (given with its sign, compared without case); `None` raises
    /// [`Environment::unknown_variable`].
    fn variable(&self, name: &str) -> Option<(&SqlType, &Value)>;

    /// What is wrong with a name that [`Environment::variable`] does not know.
    fn unknown_variable(&self, name: &str) -> SqlError {
        errors::undeclared_variable(name)
    }

    /// What CURSOR_STATUS says of a cursor; `scope` is `local`, `global` or `variable`.
    fn cursor_status(&self, scope: &str, name: &str) -> i16 {
        let _ = (scope, name);
        -3
    }

    /// Stores a value that is already of the variable's type.
    ///
    /// # Errors
    /// Those of validation, for typed xml.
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

    /// The table variable `@name`, to change.
    fn table_variable_mut(&mut self, name: &str) -> Option<&mut TableVariable>;

    /// Type and value of `@@name` (given with both signs); `None` for one that does not exist (137).
    fn global(&self, name: &str) -> Option<(SqlType, Value)>;

    /// Facts about the session.
    fn session(&self) -> &SessionFacts;

    /// Whether a table that is missing may come later, since the statement is only being compiled. The
    /// environment notes that the statement is not known as a whole; it is bound again when it runs.
    fn may_come_later(&mut self) -> bool {
        false
    }

    /// The columns that the change named which has fired the running trigger; `None` outside of triggers.
    fn changed_columns(&self) -> Option<&ChangedColumns> {
        None
    }

    /// An INSERT has added rows to a table without an identity column: both of those functions become NULL.
    fn identity_cleared(&mut self) {}

    /// Whether an AFTER trigger is running or being compiled.
    fn in_after_trigger(&self) -> bool {
        false
    }

    /// Notes that an aggregate has skipped a NULL, which gives warning 8153.
    fn note_skipped_null(&mut self) {}

    /// Notes that the statement reads a table, a queue or a view.
    fn note_table(&mut self) {}

    /// The row that a cursor stands at, for `WHERE CURRENT OF`.
    ///
    /// # Errors
    /// 16916 when there is no such cursor, 16917 when it is closed, 16929 when it is read only, 16931 when it
    /// stands at no row.
    fn cursor_place(&self, cursor: &CursorName) -> Result<CursorPlace, SqlError> {
        let _ = cursor;
        Err(SqlError::unsupported("WHERE CURRENT OF here"))
    }

    /// Counts a row or a statement of a function, so that a long statement can be cancelled.
    ///
    /// # Errors
    /// 3617 when the client has cancelled the request or is gone.
    fn note_work(&mut self) -> Result<(), SqlError> {
        Ok(())
    }

    /// How many functions of users are running inside each other.
    fn function_depth(&self) -> usize {
        0
    }

    /// An INSERT gave a row this identity value: `SCOPE_IDENTITY()` and `@@IDENTITY`.
    fn identity_inserted(&mut self, value: i64);
}

/// The row of a table that a cursor stands at.
#[derive(Debug, Clone)]
pub(crate) struct CursorPlace {
    /// The table.
    pub(crate) table: TableKey,
    /// The row.
    pub(crate) id: RowId,
    /// The columns of FOR UPDATE OF; none means all.
    pub(crate) columns: Vec<Ident>,
}

/// Facts about the session that built-in functions answer with.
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

/// What `sp_set_session_context` keeps for a session, by names that are compared as written.
pub(crate) type SessionContext = HashMap<Arc<str>, ContextValue>;

/// One value of the session context.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ContextValue {
    /// The value.
    pub(crate) value: Value,
    /// Whether it stays as it is until the session is reset.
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
    /// The xml documents that the statement has in hand.
    pub(crate) documents: Documents,
    /// What sequences have given to the row in hand.
    pub(crate) sequence_values: Vec<(ObjectKey, Value)>,
    /// What they have given to each row of an INSERT, whose defaults get the same values.
    pub(crate) drawn_by_row: VecDeque<Vec<(ObjectKey, Value)>>,
    /// How many NEXT VALUE FOR have been bound so far.
    pub(crate) sequences_bound: usize,
    /// The tables that have been bound, if somebody has asked for them.
    pub(crate) tables_bound: Option<Vec<TableKey>>,
    /// Whether the query of an EXISTS is being bound, whose select list is not read.
    pub(crate) in_exists: bool,
    /// The collation of the current database.
    pub(crate) collation: NamedCollation,
    /// How names of columns compare there.
    pub(crate) name_case: NameCase,
}

impl<'c, 't> Context<'c, 't> {
    /// For one statement.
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
    /// What `error` makes.
    pub(crate) fn no_sequence_since(&self, before: usize, error: fn() -> SqlError) -> Result<(), SqlError> {
        if self.sequences_bound == before { Ok(()) } else { Err(error()) }
    }
}
