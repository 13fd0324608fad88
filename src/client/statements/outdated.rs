//! The check that ssbroker's objects are recent enough for the other statements.

use super::Statement;
use super::template::{Template, template};

/// The expression for the column `is_outdated` of a consumer's and a pool's first statements.
pub(super) static IS_OUTDATED: &Template = template!("sql/is_outdated.sql");

/// One row: `is_outdated`.
pub(crate) fn is_outdated() -> Statement<'static> {
    Statement::look(format_args!("SELECT {IS_OUTDATED} AS is_outdated;"))
}
