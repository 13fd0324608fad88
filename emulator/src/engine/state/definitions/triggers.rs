//! Triggers of tables.

use super::ModuleDef;
use crate::engine::state::ids::ObjectId;

/// An action on rows that fires triggers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RowAction {
    /// `INSERT`
    Insert,
    /// `UPDATE`
    Update,
    /// `DELETE`
    Delete,
}

impl RowAction {
    /// All of them, in the order in which MERGE fires triggers.
    pub(crate) const ALL: [RowAction; 3] = [RowAction::Insert, RowAction::Update, RowAction::Delete];

    /// `type` of `sys.trigger_events`.
    pub(crate) fn code(self) -> i32 {
        match self {
            RowAction::Insert => 1,
            RowAction::Update => 2,
            RowAction::Delete => 3,
        }
    }

    /// `type_desc` of `sys.trigger_events`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            RowAction::Insert => "INSERT",
            RowAction::Update => "UPDATE",
            RowAction::Delete => "DELETE",
        }
    }
}

/// A trigger's position among the triggers that fire for the same action.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) enum TriggerPlace {
    /// Before all others.
    First,
    /// Between the first and the last, in order of creation.
    #[default]
    Between,
    /// After all others.
    Last,
}

/// A trigger of a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TriggerDef {
    /// Its text.
    pub module: ModuleDef,
    /// The table.
    pub table: ObjectId,
    /// INSTEAD OF the action rather than after it.
    pub instead_of: bool,
    /// The actions that fire it, each with its position in the firing order.
    pub events: Vec<(RowAction, TriggerPlace)>,
    /// NOT FOR REPLICATION.
    pub not_for_replication: bool,
    /// DISABLE TRIGGER.
    pub disabled: bool,
}

impl TriggerDef {
    /// Its position among the triggers of an action; `None` if the action does not fire it.
    pub(crate) fn place(&self, action: RowAction) -> Option<TriggerPlace> {
        self.events.iter().find(|(event, _)| *event == action).map(|(_, place)| *place)
    }
}
