//! The xml methods on SQL values: `value`, `query`, `exist`, `nodes` and `modify`.
//!
//! `crate::xquery` implements their language. This module evaluates its expressions against documents, variables and
//! columns.

mod documents;
mod external;

pub(crate) use documents::Documents;
pub(crate) use external::{iso_text, money, shape_of};

use crate::error::SqlError;
use crate::relational::convert::convert;
use crate::relational::errors;
use crate::value::{SqlType, Text, Value};
use crate::xquery::{Edit, Item, Method, NodeRef, Query};

/// What a method does with its target.
#[derive(Debug, PartialEq)]
pub(crate) enum XmlWork {
    /// `.value(expression, type)`
    Value(Query, SqlType),
    /// `.exist(expression)`
    Exist(Query),
    /// `.query(expression)`
    Query(Query),
    /// `.modify(change)`, with the name of the modified variable or column.
    Modify(Edit, String),
}

impl XmlWork {
    /// The result type.
    pub(crate) fn result(&self) -> SqlType {
        match self {
            XmlWork::Value(_, ty) => *ty,
            XmlWork::Exist(_) => SqlType::Bit,
            XmlWork::Query(_) | XmlWork::Modify(..) => SqlType::Xml,
        }
    }

    /// Applies the method. `target` is an xml value or a row of `.nodes()`; NULL yields NULL. `externals` are the
    /// values that the expression refers to.
    ///
    /// # Errors
    /// Errors from converting the result of `value`, constructing nodes or modifying a document; 5302 for modifying
    /// NULL.
    pub(crate) fn apply(
        &self,
        target: &Value,
        externals: Vec<Value>,
        documents: &mut Documents,
    ) -> Result<Value, SqlError> {
        let Some(node) = documents.node(target)? else {
            return match self {
                XmlWork::Modify(_, name) => Err(errors::modify_null(name)),
                _ => Ok(Value::Null),
            };
        };
        let externals = external::items(externals, documents)?;
        match self {
            XmlWork::Value(query, ty) => match query.run(&node, &externals)?.first() {
                None => Ok(Value::Null),
                Some(item) => from_text(&item.text(), *ty),
            },
            XmlWork::Exist(query) => Ok(Value::Bit(!query.run(&node, &externals)?.is_empty())),
            XmlWork::Query(query) => {
                let items = query.run(&node, &externals)?;
                Ok(Value::Xml(Text::unicode(&query.written(&items)?)))
            }
            XmlWork::Modify(edit, _) => Ok(Value::Xml(Text::unicode(&edit.apply(&node, &externals)?))),
        }
    }
}

/// Returns the rows of `.nodes(expression)`. Each represents one node, in a form that only the xml methods can read.
///
/// # Errors
/// Errors from the expression.
pub(crate) fn nodes(
    query: &Query,
    target: &Value,
    externals: Vec<Value>,
    documents: &mut Documents,
) -> Result<Vec<Value>, SqlError> {
    let Some(node) = documents.node(target)? else { return Ok(Vec::new()) };
    let externals = external::items(externals, documents)?;
    let found: Vec<NodeRef> = query.run(&node, &externals)?.into_iter().filter_map(Item::into_node).collect();
    Ok(found.into_iter().map(|node| documents.keep(node)).collect())
}

/// Converts the text that `value()` found. Binary types decode it as base64; other types use the normal conversion.
fn from_text(text: &str, ty: SqlType) -> Result<Value, SqlError> {
    if ty.is_binary() {
        let digits: String = text.split_whitespace().collect();
        return match external::from_base64(&digits) {
            None => Ok(Value::Null),
            Some(bytes) => convert(Value::Binary(bytes.into()), ty, None, true),
        };
    }
    convert(Value::Text(Text::unicode(text)), ty, None, true)
}

/// Whether `value()` cannot return this type.
pub(crate) fn is_valueless(ty: SqlType) -> bool {
    matches!(ty, SqlType::Xml | SqlType::Text | SqlType::NText | SqlType::Image | SqlType::SqlVariant)
}

/// Looks up a method by name, or returns `None` for an unknown name. Method names are lower case only.
pub(crate) fn method(name: &str) -> Option<Method> {
    [Method::Value, Method::Exist, Method::Query, Method::Nodes]
        .into_iter()
        .find(|known| known.name() == name)
}
