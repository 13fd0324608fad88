//! The documents that a statement is using: its parsed xml values, and the nodes that its `.nodes()` rows refer to.
//!
//! Such a row holds only a number, so its parent and the whole document stay accessible however many rows there are.
//! The numbers are meaningless outside the statement, and only the xml methods may read them.

use std::sync::Arc;

use crate::error::SqlError;
use crate::value::{Text, Value};
use crate::xml::{Document, NodeId, Whitespace, parse};
use crate::xquery::NodeRef;

/// The prefix of a row number. No xml value starts with it.
const ROW: &str = "\u{1}";

/// The documents of one statement.
#[derive(Debug, Default)]
pub(crate) struct Documents {
    rows: Vec<NodeRef>,
    /// The most recently parsed value, cached because several methods are often called on the same value.
    last: Option<(Text, Arc<Document>)>,
}

impl Documents {
    /// Returns the node for an xml value or a row of `.nodes()`; `None` for NULL.
    ///
    /// # Errors
    /// 9400 and related errors for a value that is not valid xml.
    pub(super) fn node(&mut self, value: &Value) -> Result<Option<NodeRef>, SqlError> {
        let Value::Xml(text) = value else { return Ok(None) };
        if text.units().first() == Some(&1) {
            let number = text.to_string();
            let row = number.strip_prefix(ROW).and_then(|number| number.parse::<usize>().ok());
            return Ok(row.and_then(|row| self.rows.get(row)).cloned());
        }
        let document = match &self.last {
            Some((known, document)) if std::ptr::eq(known.units(), text.units()) => document.clone(),
            _ => {
                let document = Arc::new(parse(&text.to_string(), Whitespace::Keep)?);
                self.last = Some((text.clone(), document.clone()));
                document
            }
        };
        Ok(Some(NodeRef { document, id: NodeId::ROOT }))
    }

    /// Stores a node and returns a value that refers to it.
    pub(super) fn keep(&mut self, node: NodeRef) -> Value {
        self.rows.push(node);
        Value::Xml(Text::unicode(&format!("{ROW}{}", self.rows.len() - 1)))
    }
}
