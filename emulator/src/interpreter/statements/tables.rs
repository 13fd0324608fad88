//! Tables and their indexes: CREATE, ALTER, TRUNCATE; CREATE, ALTER and DROP INDEX;
//! CREATE SECURITY POLICY.

use crate::error::SqlError;
use crate::interpreter::errors;
use crate::interpreter::names::{check_filegroup, object_name, object_name_of_text};
use crate::interpreter::run::error_effects::Origin;
use crate::interpreter::run::execution::{Done, Execution, Raised, Stop};
use crate::interpreter::run::frame::Frame;
use crate::interpreter::run::operands::{integer, text};
use crate::relational::{self, alter_table, create_table};
use crate::tsql::ast::ddl::{
    AlterIndex, AlterTable, AlterTableAction, ColumnContent, CreateIndex, CreateTable, TableElement,
};
use crate::tsql::ast::expr::Expr;
use crate::tsql::ast::name::TypeArguments;
use crate::tsql::ast::security_policy::CreateSecurityPolicy;
use crate::tsql::ast::{Ident, ObjectName};

/// `CREATE TABLE name (..)`
pub(super) async fn create(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    statement: &CreateTable,
) -> Result<Done, Stop> {
    let null_default = execution.state.options.null_default();
    if !execution.state.options.is_on("ANSI_PADDING") && statement.elements.iter().any(is_padded) {
        return Err(SqlError::unsupported("char and binary columns with SET ANSI_PADDING OFF").into());
    }
    let created = execution
        .operate(frame, |tx, scope| {
            let name = object_name(&statement.name)?;
            check_filegroup(statement.filegroup.as_ref())?;
            create_table(&name, &statement.elements, null_default, scope, tx)
        })
        .await;
    defined(None, created)?;
    note_temporary(frame, &statement.name);
    Ok(Done::PLAIN)
}

/// Whether ANSI_PADDING decides how a column keeps trailing blanks and zeros.
fn is_padded(element: &TableElement) -> bool {
    let TableElement::Column(column) = element else { return false };
    let ColumnContent::Type(ty) = &column.content else { return false };
    ty.arguments != TypeArguments::Max
        && ["char", "varchar", "binary", "varbinary"].iter().any(|it| ty.name.name().is(it))
}

/// Marks a DDL error as [`Origin::Definition`]. If SQL Server raises a second error after it, adds that error, which is
/// then the one that a TRY block catches.
fn defined<T>(altered: Option<&AlterTable>, outcome: Result<T, Stop>) -> Result<T, Stop> {
    let Err(Stop::Error(raised)) = outcome else { return outcome };
    let first = raised.error;
    let Some(second) = second_error(&first, altered) else {
        return Err(Stop::raised(first, Origin::Definition));
    };
    let stop = Raised {
        error: second,
        origin: Origin::Definition,
        from_callee: false,
        asked_for: None,
        preceding: vec![first],
    };
    Err(Stop::Error(stop))
}

/// The second error, if any, that SQL Server raises after a DDL error.
fn second_error(first: &SqlError, altered: Option<&AlterTable>) -> Option<SqlError> {
    match first.number {
        // Conflicting rows are found later than an invalid definition.
        1505 => Some(errors::constraint_not_created().state(1)),
        1754 | 1761 | 1763 | 1767 | 1769 | 1770 | 1773 | 1776 | 1778 | 1779 | 1781 | 1785 | 8111 | 8139 => {
            Some(errors::constraint_not_created())
        }
        3725 | 3728 | 3735 => Some(errors::constraint_not_dropped()),
        5074 => match &altered?.action {
            AlterTableAction::Drop(drops) => {
                Some(errors::column_not_changed("DROP", drops.iter().find(|drop| drop.column)?.name.as_str()))
            }
            AlterTableAction::AlterColumn(column) => {
                Some(errors::column_not_changed("ALTER", column.name.as_str()))
            }
            _ => None,
        },
        _ => None,
    }
}

/// Records a local temporary table, which is dropped when the program that created it ends.
pub(super) fn note_temporary(frame: &mut Frame, table: &ObjectName) {
    let name = table.name().as_str();
    if name.starts_with('#') && !name.starts_with("##") {
        frame.temporary_tables.push(name.to_owned());
    }
}

/// `TRUNCATE TABLE name`
pub(super) async fn truncate(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    table: &ObjectName,
) -> Result<Done, Stop> {
    execution
        .operate(frame, |tx, _| {
            let key = tx.table_to_truncate(&object_name(table)?)?;
            tx.truncate_table(key)
        })
        .await?;
    Ok(Done::PLAIN)
}

/// `DBCC CHECKIDENT (table, RESEED, value)`
pub(super) async fn reseed(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    table: &Expr,
    value: Option<&Expr>,
) -> Result<Done, Stop> {
    execution
        .operate(frame, |tx, scope| {
            let name = text(table, scope, tx)?.unwrap_or_default();
            let found =
                tx.find_object(&object_name_of_text(&name)?)?.filter(|(key, _)| tx.table_def(*key).is_some());
            let (key, _) = found.ok_or_else(|| errors::no_table_for_dbcc(&name))?;
            tx.table_def(key)
                .and_then(|def| def.identity())
                .ok_or_else(|| errors::no_identity_to_reseed(&name))?;
            let value = value.map(|value| integer(value, scope, tx)).transpose()?;
            tx.reseed(key, value.flatten())
        })
        .await?;
    Ok(Done::PLAIN)
}

/// `ALTER TABLE name ..`
pub(super) async fn alter(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    statement: &AlterTable,
) -> Result<Done, Stop> {
    let null_default = execution.state.options.null_default();
    let altered = execution.operate(frame, |tx, scope| alter_table(statement, null_default, scope, tx)).await;
    defined(Some(statement), altered)?;
    Ok(Done::PLAIN)
}

/// `CREATE INDEX name ON table (..)`
pub(super) async fn create_index(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    statement: &CreateIndex,
) -> Result<Done, Stop> {
    check_filegroup(statement.filegroup.as_ref())?;
    let created = execution.operate(frame, |tx, _| relational::create_index(statement, tx)).await;
    created.map_err(Stop::of_definition)?;
    Ok(Done::PLAIN)
}

/// `ALTER INDEX name ON table ..`
pub(super) async fn alter_index(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    statement: &AlterIndex,
) -> Result<Done, Stop> {
    let altered = execution.operate(frame, |tx, _| relational::alter_index(statement, tx)).await;
    altered.map_err(Stop::of_definition)?;
    Ok(Done::PLAIN)
}

/// `DROP INDEX [IF EXISTS] name ON table, ..`
pub(super) async fn drop_indexes(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    indexes: &[(Ident, ObjectName)],
    if_exists: bool,
) -> Result<Done, Stop> {
    for (number, (index, table)) in indexes.iter().enumerate() {
        execution.make_only(number);
        let dropped = execution.operate(frame, |tx, _| relational::drop_index(index, table, tx)).await;
        match dropped {
            Err(Stop::Error(raised)) if if_exists && raised.error.number == 3701 => {}
            dropped => dropped?,
        }
    }
    Ok(Done::PLAIN)
}

/// `CREATE SECURITY POLICY name ..`
pub(super) async fn create_security_policy(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    statement: &CreateSecurityPolicy,
) -> Result<Done, Stop> {
    let created =
        execution.operate(frame, |tx, scope| relational::create_security_policy(statement, scope, tx)).await;
    created.map_err(Stop::of_definition)?;
    Ok(Done::PLAIN)
}
