//! XML documents: decoding, parsing into a tree, and serialising.
//!
//! | file | holds |
//! |---|---|
//! | `encoding` | bytes to characters, and checks of the declared encoding |
//! | `read` | text to tree, with the server's error numbers and positions |
//! | `document` | the tree |
//! | `schemas` | XML schemas, and validation against them |
//! | `write` | tree to text, with the namespaces that each piece needs |
//!
//! This module has no side effects and is independent of T-SQL, values of other types and XQuery.

mod document;
pub(crate) mod encoding;
mod fault;
mod read;
mod schemas;
mod write;

#[cfg(test)]
mod tests;

pub(crate) use document::{Document, Kind, Name, NodeId};
pub(crate) use read::{Whitespace, check_document, parse};
pub(crate) use schemas::Schemas;
pub(crate) use write::{Fragment, escape_attribute, escape_text, written};
