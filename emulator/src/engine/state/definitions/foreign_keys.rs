//! The foreign key definitions of a table.

use std::sync::Arc;

use crate::engine::state::ids::ObjectId;

/// A foreign key. Columns are named by their ids, which stay when others are dropped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ForeignKeyDef {
    /// Its name.
    pub name: Arc<str>,
    /// Whether the system generated its name.
    pub system_named: bool,
    /// Its columns.
    pub columns: Vec<u16>,
    /// The referenced table, in the same database.
    pub table: ObjectId,
    /// The referenced columns, in the order of `columns`.
    pub referenced: Vec<u16>,
    /// ON DELETE
    pub on_delete: ReferentialAction,
    /// ON UPDATE
    pub on_update: ReferentialAction,
    /// NOCHECK
    pub disabled: bool,
    /// Whether the table may contain rows that were never checked.
    pub not_trusted: bool,
}

/// What happens to referencing rows when their key is deleted or updated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReferentialAction {
    /// The change is rejected.
    NoAction,
    /// The change cascades to the referencing rows.
    Cascade,
    /// The referencing columns are set to NULL.
    SetNull,
    /// The referencing columns are set to their defaults.
    SetDefault,
}

impl ReferentialAction {
    /// Number and name in the catalog.
    pub(crate) fn description(self) -> (u8, &'static str) {
        match self {
            ReferentialAction::NoAction => (0, "NO_ACTION"),
            ReferentialAction::Cascade => (1, "CASCADE"),
            ReferentialAction::SetNull => (2, "SET_NULL"),
            ReferentialAction::SetDefault => (3, "SET_DEFAULT"),
        }
    }
}
