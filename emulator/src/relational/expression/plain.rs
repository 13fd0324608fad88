//! Evaluates simple expressions without binding: integers, variables, their sums, and conditions made of them.
//!
//! Most statements in a program need no more than this. The binder handles everything else, including errors.

use super::evaluate::compared;
use crate::tsql::ast::expr::{BinaryOp, CompareOp};
use crate::tsql::ast::{Condition, Expr, Literal};
use crate::value::{NamedCollation, SqlType, Value};

/// Finds a variable by its name.
pub(crate) type FindVariable<'f, 'v> = &'f dyn Fn(&str) -> Option<(&'v SqlType, &'v Value)>;

/// Type and value of a whole number, a variable, or a sum of two of type `int`.
pub(crate) fn plain_value(expr: &Expr, find: FindVariable<'_, '_>) -> Option<(SqlType, Value)> {
    match expr {
        Expr::Binary { op: BinaryOp::Add, left, right } => plain_sum(operand(left, find)?, right, find),
        _ => operand(expr, find),
    }
}

fn operand(expr: &Expr, find: FindVariable<'_, '_>) -> Option<(SqlType, Value)> {
    match expr {
        Expr::Literal(Literal::Int(number)) => Some((SqlType::Int, Value::Int(*number))),
        Expr::Variable(name) => find(name.as_str()).map(|(ty, value)| (*ty, value.clone())),
        _ => None,
    }
}

/// Adds an expression to a value, if both are of type `int` and the sum fits.
pub(crate) fn plain_sum(
    left: (SqlType, Value),
    right: &Expr,
    find: FindVariable<'_, '_>,
) -> Option<(SqlType, Value)> {
    match (left, plain_value(right, find)?) {
        ((SqlType::Int, Value::Int(left)), (SqlType::Int, Value::Int(right))) => {
            Some((SqlType::Int, Value::Int(left.checked_add(right)?)))
        }
        _ => None,
    }
}

/// Whether a comparison of whole numbers or of two handles, or a test of a variable for NULL, is true.
pub(crate) fn plain_condition(condition: &Condition, find: FindVariable<'_, '_>) -> Option<bool> {
    match condition {
        Condition::IsNull { operand: Expr::Variable(name), negated } => {
            find(name.as_str()).map(|(_, value)| value.is_null() != *negated)
        }
        Condition::Compare { op, left, right } => {
            if let (CompareOp::Equal, Expr::Variable(left), Expr::Variable(right)) = (op, left, right)
                && let Some((SqlType::UniqueIdentifier, left)) = find(left.as_str())
                && let Some((SqlType::UniqueIdentifier, right)) = find(right.as_str())
            {
                return Some(!left.is_null() && left == right);
            }
            let (left, right) = (whole_number(left, find)?, whole_number(right, find)?);
            compared(*op, &left, &right, NamedCollation::DEFAULT)
        }
        _ => None,
    }
}

fn whole_number(expr: &Expr, find: FindVariable<'_, '_>) -> Option<Value> {
    plain_value(expr, find).map(|(_, value)| value).filter(|value| matches!(value, Value::Int(_)))
}
