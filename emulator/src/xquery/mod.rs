//! SQL Server's dialect of XQuery, as used by the methods of `xml` values.
//!
//! | file | holds |
//! |---|---|
//! | `ast` | the tree of an expression |
//! | `cursor`, `parse` | text to tree |
//! | `shape`, `check` | static types, and the checks that reject an expression without a document |
//! | `atomic`, `number` | atomic values |
//! | `evaluate`, `steps`, `functions`, `construct` | evaluation of the tree against a document |
//! | `edit` | insert, delete, replace value of |
//!
//! No existing crate fits: the dialect follows a 2004 draft, and rejects some expressions by their shape alone.
//! Features that SQL Server has and this module lacks are rejected with 40510. The module has no side effects and is
//! independent of T-SQL and SQL values.

mod ast;
mod atomic;
mod check;
mod construct;
mod cursor;
mod edit;
mod evaluate;
mod functions;
mod number;
mod parse;
mod report;
mod shape;
mod steps;

#[cfg(test)]
mod tests;

pub(crate) use ast::{External, Namespaces};
pub(crate) use atomic::{Atomic, Textual};
pub(crate) use edit::Edit;
pub(crate) use evaluate::{Item, NodeRef};
pub(crate) use shape::{ItemType, Shape};

use crate::error::SqlError;
use crate::xml::Fragment;
use ast::Expr;
use evaluate::Evaluator;
use report::Report;

/// A method that takes an expression.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Method {
    /// `value()`
    Value,
    /// `exist()`
    Exist,
    /// `query()`
    Query,
    /// `nodes()`
    Nodes,
}

impl Method {
    /// Its name.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Method::Value => "value",
            Method::Exist => "exist",
            Method::Query => "query",
            Method::Nodes => "nodes",
        }
    }
}

/// A parsed expression. Its externals must be resolved before it is checked.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Query {
    body: Expr,
    /// The SQL variables and columns it names.
    pub(crate) externals: Vec<External>,
    namespaces: Namespaces,
}

impl Query {
    /// Parses an expression; `outer` are the namespaces of WITH XMLNAMESPACES.
    ///
    /// # Errors
    /// 2209 and similar errors for invalid syntax, 9335 for features that SQL Server lacks, 40510 for features that the
    /// emulator lacks.
    pub(crate) fn parse(text: &str, method: Method, outer: &Namespaces) -> Result<Query, SqlError> {
        let mut parser = parse::Parser::new(text, outer, Report(method.name()))?;
        let body = parser.whole()?;
        Ok(Query { body, externals: parser.externals, namespaces: parser.namespaces })
    }

    /// Runs the static checks, which use only the shape of the expression. `externals` are the types of the SQL
    /// variables and columns that it names.
    ///
    /// # Errors
    /// 2389 where one item is required and several are possible, and the other errors of `check`.
    pub(crate) fn check(&self, method: Method, externals: &[Shape]) -> Result<(), SqlError> {
        check::check(&self.body, method, externals)
    }

    /// Evaluates the expression with a node as its context.
    ///
    /// # Errors
    /// 6307, 6308 for attributes that constructed elements cannot have.
    pub(crate) fn run(&self, context: &NodeRef, externals: &[Vec<Item>]) -> Result<Vec<Item>, SqlError> {
        Evaluator::new(context, externals).whole(&self.body)
    }

    /// Items as xml text: nodes with the namespaces they need, values separated by spaces.
    ///
    /// # Errors
    /// 6307 for an attribute.
    pub(crate) fn written(&self, items: &[Item]) -> Result<String, SqlError> {
        let mut fragment = Fragment::new(&self.namespaces.0);
        let mut after_atomic = false;
        for item in items {
            match item {
                Item::Node(node) if node.document.is_attribute(node.id) => {
                    return Err(report::misplaced_attribute());
                }
                Item::Node(node) => fragment.push(&node.document, node.id),
                Item::Atomic(atomic) => {
                    fragment.text.push_str(if after_atomic { " " } else { "" });
                    crate::xml::escape_text(&atomic.text(), &mut fragment.text);
                }
            }
            after_atomic = matches!(item, Item::Atomic(_));
        }
        Ok(fragment.finish()?)
    }
}
