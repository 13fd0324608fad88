//! The initial contents of a called program's parameters: scalar values, and tables for table-valued parameters.

use std::sync::Arc;

use super::binding::Bound;
use crate::engine::{Op, Permission, Securable, Tx, same_name};
use crate::error::SqlError;
use crate::interpreter::run::execution::{Execution, Stop};
use crate::interpreter::run::frame::Frame;
use crate::interpreter::run::scope::Scope;
use crate::interpreter::run::variables::{Content, ParameterValue};
use crate::name_text::split_name;
use crate::relational::{Declared, TableType, TableVariable, sent_table, table_type_clash};
use crate::request::TableParameter;
use crate::value::Value;

/// A table that is passed.
#[derive(Debug)]
pub(in crate::interpreter) enum TableArgument {
    /// A variable of the caller.
    Variable(TableVariable),
    /// Rows from a client.
    Sent(TableParameter),
}

/// Takes the values out of the bound parameters.
///
/// # Errors
/// 206 for a table of the wrong type, 229 without EXECUTE permission on the type of a table sent by the client, and
/// errors for invalid rows.
pub(super) async fn pass(
    execution: &mut Execution<'_>,
    bound: &mut [Bound<'_>],
) -> Result<Vec<ParameterValue>, Stop> {
    let mut values = Vec::with_capacity(bound.len());
    for Bound { parameter, value, table, .. } in bound {
        let content = match (&parameter.ty, *table) {
            (Declared::Table(ty), Some(argument)) => {
                let filled = |tx: &mut Tx<'_>, scope: &mut Scope<'_>| table_of(argument, ty, scope, tx);
                Content::Table(Box::new(execution.operate(&mut Frame::bare(), filled).await?))
            }
            (ty, _) => content(ty, std::mem::take(value))?,
        };
        values.push(ParameterValue { name: Arc::clone(&parameter.name), content });
    }
    Ok(values)
}

/// A parameter of a program that is only compiled.
pub(super) fn unset(name: &str, ty: &Declared) -> Result<ParameterValue, SqlError> {
    Ok(ParameterValue { name: name.into(), content: content(ty, Value::Null)? })
}

fn content(ty: &Declared, value: Value) -> Result<Content, SqlError> {
    match ty {
        Declared::Table(ty) => Ok(Content::Table(Box::new(TableVariable::parameter(ty, None)?))),
        ty => Ok(Content::Scalar(ty.scalar()?, value, ty.typed_xml())),
    }
}

fn table_of(
    argument: &TableArgument,
    ty: &Arc<TableType>,
    scope: &mut Scope<'_>,
    tx: &mut Tx<'_>,
) -> Op<TableVariable> {
    let sent = match argument {
        TableArgument::Variable(table) => return Ok(TableVariable::parameter(ty, Some(table))?),
        TableArgument::Sent(sent) => sent,
    };
    // Some clients send the name as it was given to them, with schema and brackets.
    let last_part = split_name(&sent.type_name).and_then(|mut parts| parts.pop()).unwrap_or_default();
    if !sent.type_name.is_empty() && !same_name(&sent.type_name, &ty.name) && !same_name(&last_part, &ty.name)
    {
        return Err(table_type_clash(&sent.type_name, &ty.name).into());
    }
    tx.require(Permission::Execute, Securable::Type(ty.database, ty.id))?;
    Ok(TableVariable::parameter(ty, Some(&sent_table(ty, &sent.rows, scope, tx)?))?)
}
