//! Checks statements without running them: binds names and types, and reads definitions.
//!
//! There is one match arm for each kind of statement that [`super::run`] handles.

use super::{receive, variables};
use crate::engine::{Interrupt, Op, Tx};
use crate::error::SqlError;
use crate::interpreter::errors;
use crate::interpreter::run::operands::declared_type;
use crate::interpreter::run::scope::Scope;
use crate::relational::{
    Environment, check_altered_table, check_delete, check_expression, check_insert, check_merge,
    check_new_table, check_query, check_update,
};
use crate::tsql::ast::broker::{BrokerStatement, EndMode, Related};
use crate::tsql::ast::cursor::{CursorStatement, FetchDirection};
use crate::tsql::ast::ddl::DdlStatement;
use crate::tsql::ast::dml::InsertSource;
use crate::tsql::ast::statement::{Execute, ExecuteTarget, SetOption, WaitFor};
use crate::tsql::ast::{Expr, StatementKind};

/// Binds a statement as far as is possible before it runs.
///
/// # Errors
/// Errors in names, types and column counts; 40510 for unsupported constructs.
pub(in crate::interpreter) fn check(
    statement: &StatementKind,
    scope: &mut Scope<'_>,
    tx: &mut Tx<'_>,
) -> Op<()> {
    match statement {
        StatementKind::Unsupported { construct } => Err(SqlError::unsupported(construct).into()),
        StatementKind::Select(it) => check_query(it, scope, tx),
        StatementKind::Insert(it) => {
            if let InsertSource::Execute(call) = &it.source {
                execute(call, scope, tx)?;
            }
            check_insert(it, scope, tx)
        }
        StatementKind::Update(it) => check_update(it, scope, tx),
        StatementKind::Delete(it) => check_delete(it, scope, tx),
        StatementKind::Merge(it) => check_merge(it, scope, tx),
        StatementKind::Declare(it) => variables::check_declarations(it, scope, tx),
        StatementKind::SetVariable(it) => variables::check_change(it, scope, tx),
        StatementKind::Print(value) => values([value], scope, tx),
        StatementKind::RaiseError(it) => {
            values([&it.message, &it.severity, &it.state], scope, tx)?;
            values(&it.arguments, scope, tx)
        }
        StatementKind::Throw(Some(it)) => values([&it.number, &it.message, &it.state], scope, tx),
        StatementKind::Return(value) => values(value, scope, tx),
        StatementKind::WaitFor(it) => wait(it, scope, tx),
        StatementKind::Execute(it) => execute(it, scope, tx),
        StatementKind::Cursor(it) => cursor(it, scope, tx),
        StatementKind::SetOptions(it) => values(it.iter().filter_map(option_value), scope, tx),
        StatementKind::Broker(it) => conversation(it, scope, tx),
        StatementKind::Ddl(it) => definition(it, scope, tx),
        _ => Ok(()),
    }
}

fn values<'e>(list: impl IntoIterator<Item = &'e Expr>, scope: &mut Scope<'_>, tx: &mut Tx<'_>) -> Op<()> {
    list.into_iter().try_for_each(|value| check_expression(value, None, scope, tx))
}

/// The value of an option, unless it is a word such as `LOW`.
fn option_value(option: &SetOption) -> Option<&Expr> {
    match option {
        SetOption::Value { value, .. } => Some(value),
        _ => None,
    }
}

fn wait(statement: &WaitFor, scope: &mut Scope<'_>, tx: &mut Tx<'_>) -> Op<()> {
    match statement {
        WaitFor::Delay(time) | WaitFor::Time(time) => values([time], scope, tx),
        WaitFor::Receive { receive, timeout } => {
            receive::check(receive, scope, tx)?;
            values(timeout, scope, tx)
        }
        WaitFor::GetConversationGroup { timeout, .. } => values(timeout, scope, tx),
    }
}

fn execute(statement: &Execute, scope: &mut Scope<'_>, tx: &mut Tx<'_>) -> Op<()> {
    match &statement.target {
        ExecuteTarget::Text { text, .. } => values([text], scope, tx)?,
        ExecuteTarget::ProcedureVariable(name) if !declared_type(scope, name.as_str())?.is_text() => {
            return Err(errors::procedure_name_type().into());
        }
        ExecuteTarget::Procedure(_) | ExecuteTarget::ProcedureVariable(_) => {}
    }
    // The procedure decides which arguments are valid.
    let given = statement.arguments.iter().filter_map(|argument| argument.value.as_ref());
    let scalars: Vec<&Expr> = given.filter(|value| scope.table_in(value).is_none()).collect();
    values(scalars, scope, tx)
}

fn cursor(statement: &CursorStatement, scope: &mut Scope<'_>, tx: &mut Tx<'_>) -> Op<()> {
    match statement {
        CursorStatement::Declare { definition, .. } => check_query(&definition.query, scope, tx),
        CursorStatement::Fetch(fetch) => match &fetch.direction {
            FetchDirection::Absolute(place) | FetchDirection::Relative(place) => values([place], scope, tx),
            _ => Ok(()),
        },
        _ => Ok(()),
    }
}

fn conversation(statement: &BrokerStatement, scope: &mut Scope<'_>, tx: &mut Tx<'_>) -> Op<()> {
    match statement {
        BrokerStatement::BeginDialog(it) => {
            if let Some(Related::Conversation(id) | Related::Group(id)) = &it.related {
                values([id], scope, tx)?;
            }
            values(&it.lifetime, scope, tx)
        }
        BrokerStatement::BeginConversationTimer(it) => values([&it.handle, &it.timeout], scope, tx),
        BrokerStatement::Send(it) => values(it.handles.iter().chain(&it.body), scope, tx),
        BrokerStatement::Receive(it) => receive::check(it, scope, tx),
        BrokerStatement::GetConversationGroup(_) => Ok(()),
        BrokerStatement::MoveConversation(it) => values([&it.handle, &it.group], scope, tx),
        BrokerStatement::EndConversation(it) => {
            if let EndMode::WithError { code, description } = &it.mode {
                values([code, description], scope, tx)?;
            }
            values([&it.handle], scope, tx)
        }
    }
}

/// DDL statements are validated when they run. Only unsupported constructs are reported earlier.
fn definition(statement: &DdlStatement, scope: &mut Scope<'_>, tx: &mut Tx<'_>) -> Op<()> {
    let read = match statement {
        DdlStatement::CreateTable(it) => {
            return check_new_table(it.name.name().as_str(), &it.elements, scope, tx);
        }
        DdlStatement::AlterTable(it) => check_altered_table(it, tx),
        _ => Ok(()),
    };
    match read {
        Err(error) if error.is_unsupported() => Err(Interrupt::Error(error)),
        _ => Ok(()),
    }
}
