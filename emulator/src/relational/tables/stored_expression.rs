//! Expressions that a table keeps as text: defaults, computed columns, CHECK constraints, and the arguments of security
//! predicates. Many statements need the same expressions, so their parsed form is cached.

use std::cell::RefCell;
use std::sync::Arc;

use crate::error::SqlError;
use crate::tsql::ast::query::{QueryBody, Select};
use crate::tsql::ast::{Condition, Expr, SelectItem, StatementKind};
use crate::tsql::{ParseOptions, TextCache, parse_batch};

/// Parses a stored expression.
///
/// # Errors
/// 102 if the text is not an expression.
pub(crate) fn parse_expression(text: &str) -> Result<Arc<Expr>, SqlError> {
    thread_local! {
        static PARSED: RefCell<TextCache<Expr>> = RefCell::default();
    }
    let parse = || only_value(parse_select("SELECT", text)?).ok_or_else(|| no_expression(text));
    PARSED.with_borrow_mut(|cache| cache.get_or_parse(text, true, parse))
}

/// Parses a stored condition.
///
/// # Errors
/// 102 if the text is not a condition.
pub(crate) fn parse_condition(text: &str) -> Result<Arc<Condition>, SqlError> {
    thread_local! {
        static PARSED: RefCell<TextCache<Condition>> = RefCell::default();
    }
    let parse = || parse_select("SELECT 1 WHERE", text)?.filter.ok_or_else(|| no_expression(text));
    PARSED.with_borrow_mut(|cache| cache.get_or_parse(text, true, parse))
}

/// Parses the query that consists of `start` and the stored text.
fn parse_select(start: &str, text: &str) -> Result<Select, SqlError> {
    let batch = parse_batch(&format!("{start} {text}"), ParseOptions::default())
        .map_err(|error| SqlError::with_severity(error.number, 15, error.message))?;
    let kind = batch.statements.into_iter().next().map(|statement| statement.kind);
    let Some(StatementKind::Select(select)) = kind else { return Err(no_expression(text)) };
    let QueryBody::Select(select) = select.query.body else { return Err(no_expression(text)) };
    Ok(*select)
}

fn only_value(select: Select) -> Option<Expr> {
    match select.items.into_iter().next()? {
        SelectItem::Value { value, .. } => Some(value),
        _ => None,
    }
}

fn no_expression(text: &str) -> SqlError {
    crate::relational::errors::incorrect_syntax(text)
}
