//! Detects statements that parse but that the emulator does not support, as far as the text alone shows.
//!
//! Binding finds the unsupported constructs that depend on names and types. When a construct becomes supported, remove
//! its line here. This module is pure.

use crate::interpreter::session::options::{Options, refuses_value};
use crate::tsql::ast::cursor::{CursorDefinition, CursorModel, CursorStatement};
use crate::tsql::ast::ddl::{AlterDatabase, AlterDatabaseAction, DdlStatement, Termination};
use crate::tsql::ast::dml::InsertSource;
use crate::tsql::ast::security::{
    ExecuteAsStatement, LoginDefinition, PermissionAction, PermissionStatement, PrincipalSource, RoleAction,
    SecurityStatement, UserDefinition,
};
use crate::tsql::ast::statement::{
    Execute, ExecuteTarget, IsolationLevel, Kill, SetOption, TransactionStatement, VariableChange,
};
use crate::tsql::ast::{Expr, Literal, StatementKind};

/// The construct of a statement that is not supported, for error 40510.
pub(in crate::interpreter) fn construct(statement: &StatementKind) -> Option<String> {
    match statement {
        StatementKind::Unsupported { construct } => Some(construct.clone()),
        StatementKind::Transaction(TransactionStatement::Begin { distributed: true, .. }) => {
            named("BEGIN DISTRIBUTED TRANSACTION")
        }
        StatementKind::SetVariable(it) => match &it.change {
            VariableChange::Cursor(definition) => cursor_definition(definition),
            _ => None,
        },
        StatementKind::Kill(Kill::Session { status_only: true, .. }) => named("KILL WITH STATUSONLY"),
        StatementKind::Cursor(it) => cursor(it),
        StatementKind::Execute(it) => execute(it),
        StatementKind::Insert(it) => match &it.source {
            InsertSource::Execute(call) => execute(call),
            _ => None,
        },
        StatementKind::SetOptions(list) => list.iter().find_map(option),
        StatementKind::Security(it) => security(it),
        StatementKind::Ddl(it) => definition(it),
        _ => None,
    }
}

fn named(construct: &str) -> Option<String> {
    Some(construct.to_owned())
}

fn cursor(statement: &CursorStatement) -> Option<String> {
    match statement {
        CursorStatement::Declare { definition, .. } => cursor_definition(definition),
        _ => None,
    }
}

fn cursor_definition(definition: &CursorDefinition) -> Option<String> {
    (definition.model == Some(CursorModel::Keyset)).then(|| "KEYSET cursors".to_owned())
}

fn execute(statement: &Execute) -> Option<String> {
    match &statement.target {
        ExecuteTarget::Text { principal: Some(_), .. } => named("EXECUTE ('..') AS LOGIN or USER"),
        ExecuteTarget::Text { .. } if !statement.arguments.is_empty() => {
            named("EXECUTE ('..') with arguments")
        }
        _ => None,
    }
}

/// Detects a SET option with a literal value that the emulator does not support.
fn option(option: &SetOption) -> Option<String> {
    match option {
        SetOption::Switch { name, on } if Options::refuses_switch(name, *on) => {
            Some(format!("SET {name} {}", if *on { "ON" } else { "OFF" }))
        }
        SetOption::IsolationLevel(IsolationLevel::Snapshot) => named("the isolation level SNAPSHOT"),
        SetOption::Value { name, value: Expr::Literal(literal) } => {
            let value = match literal {
                Literal::String { text, .. } => text.clone(),
                Literal::Int(number) => number.to_string(),
                _ => return None,
            };
            refuses_value(name, &value).then(|| format!("SET {name} {value}"))
        }
        _ => None,
    }
}

fn security(statement: &SecurityStatement) -> Option<String> {
    match statement {
        SecurityStatement::ExecuteAs(ExecuteAsStatement { no_revert: true, .. }) => {
            named("EXECUTE AS WITH NO REVERT")
        }
        SecurityStatement::CreateLogin(login) => login_source(login),
        SecurityStatement::CreateUser(user) => user_source(user),
        SecurityStatement::AlterUser(UserDefinition { source: Some(source), .. })
            if !matches!(source, PrincipalSource::Login(_)) =>
        {
            named("ALTER USER other than WITH NAME, LOGIN, DEFAULT_SCHEMA")
        }
        SecurityStatement::AlterRole { action: RoleAction::Rename(_), .. } => named("ALTER ROLE WITH NAME"),
        SecurityStatement::AlterServerRole { action: RoleAction::Rename(_), .. } => {
            named("ALTER SERVER ROLE WITH NAME")
        }
        SecurityStatement::Permission(it) => permission(it),
        _ => None,
    }
}

fn login_source(login: &LoginDefinition) -> Option<String> {
    match (&login.source, &login.password) {
        (None, Some(_)) | (Some(PrincipalSource::Windows | PrincipalSource::External), _) => None,
        (None, None) => named("CREATE LOGIN with a hashed password"),
        (Some(_), _) => named("CREATE LOGIN FROM CERTIFICATE or ASYMMETRIC KEY"),
    }
}

fn user_source(user: &UserDefinition) -> Option<String> {
    match &user.source {
        None | Some(PrincipalSource::Login(_) | PrincipalSource::WithoutLogin) => None,
        Some(_) => named("CREATE USER FROM EXTERNAL PROVIDER, CERTIFICATE or ASYMMETRIC KEY"),
    }
}

fn permission(statement: &PermissionStatement) -> Option<String> {
    if statement.grant_option && statement.action == PermissionAction::Revoke {
        return named("REVOKE GRANT OPTION FOR");
    }
    if statement.permissions.iter().any(|permission| !permission.columns.is_empty()) {
        return named("permissions on columns");
    }
    let unknown = |name: &&str| crate::engine::Permission::by_name(name).is_none();
    let unknown = statement.permissions.iter().map(|permission| permission.name.as_str()).find(unknown);
    unknown.map(|name| format!("the permission {name}"))
}

fn definition(statement: &DdlStatement) -> Option<String> {
    match statement {
        DdlStatement::CreateDatabase(it) => {
            it.options.first().map(|option| format!("CREATE DATABASE with {option}"))
        }
        DdlStatement::AlterDatabase(AlterDatabase {
            action: AlterDatabaseAction::Set { termination: Some(Termination::RollbackAfter(_)), .. },
            ..
        }) => named("WITH ROLLBACK AFTER"),

        _ => None,
    }
}
