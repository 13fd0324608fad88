//! JSON text, read as SQL Server reads it: in place, character by character, and only as far as necessary.
//!
//! | file | holds |
//! |---|---|
//! | `read` | values and their positions in the text |
//! | `path` | `lax $.a[1]."b c"` |
//! | `find` | a path followed through a text |
//! | `change` | a value put into a text or taken out of it |
//!
//! A general-purpose parser would not work: `JSON_QUERY` returns the text as it was written, numbers keep their digits,
//! a name may appear twice, errors report a position, and the text after a value that was found is not read. This
//! module has no side effects and is independent of T-SQL and SQL values.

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
