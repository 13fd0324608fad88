//! JSON text as SQL Server reads it: as far as it has to, in place, character by character.
//!
//! | file | holds |
//! |---|---|
//! | `read` | values and where they stand in the text |
//! | `path` | `lax $.a[1]."b c"` |
//! | `find` | a path followed through a text |
//! | `change` | a value put into a text or taken out of it |
//!
//! A general parser would not do: JSON_QUERY answers with the text as it was written, numbers keep their digits, a name
//! may stand twice, errors tell a position, and what comes after a value that was found is not looked at. It is pure,
//! and independent of T-SQL and SQL values.

mod change;
mod fault;
mod find;
mod path;
mod read;

#[cfg(test)]
mod tests;

pub(crate) use change::{change, escape};
pub(crate) use fault::JsonFault;
pub(crate) use find::{find, find_from};
pub(crate) use path::{JsonPath, JsonStep};
pub(crate) use read::{JsonKind, Span, document, entries, unescaped};
