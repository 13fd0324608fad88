//! Statements about variables: DECLARE and SET.

use super::cursors;
use crate::engine::{Op, Tx};
use crate::error::SqlError;
use crate::interpreter::errors;
use crate::interpreter::run::execution::{Done, Execution, Stop};
use crate::interpreter::run::frame::Frame;
use crate::interpreter::run::operands::{assign, declared_type};
use crate::interpreter::run::scope::Scope;
use crate::relational::{changed_xml, check_changed_xml, check_expression, evaluate};
use crate::tsql::ast::Expr;
use crate::tsql::ast::expr::AssignOp;
use crate::tsql::ast::name::VariableName;
use crate::tsql::ast::statement::{Declaration, SetVariable, VariableChange};

/// `DECLARE ..`. The variables exist from the start of the batch, so this only assigns their initial values, every time
/// it runs.
pub(super) async fn declare(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    declarations: &[Declaration],
) -> Result<Done, Stop> {
    let mut done = Done::SILENT;
    for declaration in declarations {
        match declaration {
            Declaration::Scalar { name, value: Some(value), .. } => {
                set(execution, frame, name, AssignOp::Set, value).await?;
                done = Done::ASSIGNED;
            }
            Declaration::Scalar { .. } | Declaration::Table { .. } | Declaration::Cursor(_) => {}
        }
    }
    Ok(done)
}

/// `SET @v = value` and the compound assignments.
pub(super) async fn set_variable(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    statement: &SetVariable,
) -> Result<Done, Stop> {
    match &statement.change {
        VariableChange::Assign { op, value } => {
            set(execution, frame, &statement.variable, *op, value).await?
        }
        VariableChange::Cursor(definition) => {
            return cursors::set_variable(execution, frame, &statement.variable, definition);
        }
        VariableChange::Method { method, arguments } => {
            let variable = &statement.variable;
            execution
                .operate(frame, |tx, scope| {
                    let value = changed_xml(variable, method.as_str(), arguments, scope, tx)?;
                    Ok(assign(scope, variable.as_str(), value)?)
                })
                .await?;
        }
    }
    Ok(Done::ASSIGNED)
}

/// Binds the initial values of a DECLARE.
///
/// # Errors
/// Errors in the expressions, and incompatible types.
pub(super) fn check_declarations(
    declarations: &[Declaration],
    scope: &mut Scope<'_>,
    tx: &mut Tx<'_>,
) -> Op<()> {
    declarations.iter().try_for_each(|declaration| match declaration {
        Declaration::Scalar { name, value: Some(value), .. } => {
            check_assignment(name, AssignOp::Set, value, scope, tx)
        }
        _ => Ok(()),
    })
}

/// Binds the value that SET gives a variable.
///
/// # Errors
/// As [`check_declarations`].
pub(super) fn check_change(statement: &SetVariable, scope: &mut Scope<'_>, tx: &mut Tx<'_>) -> Op<()> {
    match &statement.change {
        VariableChange::Assign { op, value } => check_assignment(&statement.variable, *op, value, scope, tx),
        VariableChange::Method { method, arguments } => {
            check_changed_xml(&statement.variable, method.as_str(), arguments, scope, tx)
        }
        VariableChange::Cursor(_) => match scope.is_cursor(statement.variable.as_str()) {
            true => Ok(()),
            false => Err(errors::no_cursor_variable(statement.variable.as_str()).into()),
        },
    }
}

fn check_assignment(
    variable: &VariableName,
    op: AssignOp,
    value: &Expr,
    scope: &mut Scope<'_>,
    tx: &mut Tx<'_>,
) -> Op<()> {
    if matches!(value, Expr::Column(_)) && scope.is_cursor(variable.as_str()) {
        return Err(SqlError::unsupported("SET of a cursor variable to another cursor").into());
    }
    let ty = declared_type(scope, variable.as_str())?;
    let combined = combined(variable, op, value);
    check_expression(combined.as_ref().unwrap_or(value), Some(ty), scope, tx)
}

async fn set(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    variable: &VariableName,
    op: AssignOp,
    value: &Expr,
) -> Result<(), Stop> {
    let combined = combined(variable, op, value);
    let value = combined.as_ref().unwrap_or(value);
    execution
        .operate(frame, |tx, scope| {
            let (_, value) = evaluate(value, scope, tx)?;
            Ok(assign(scope, variable.as_str(), value)?)
        })
        .await
}

/// `@v op= value` as `@v op value`; `None` for a plain assignment.
pub(super) fn combined(variable: &VariableName, op: AssignOp, value: &Expr) -> Option<Expr> {
    let AssignOp::Combine(op) = op else { return None };
    let left = Box::new(Expr::Variable(variable.clone()));
    Some(Expr::Binary { op, left, right: Box::new(value.clone()) })
}
