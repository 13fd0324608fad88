//! Triggers of tables and views: which of them an action fires, and in which order.
//!
//! A table's definition lists its triggers, so that a table without any costs nothing.

use std::sync::Arc;

use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::{Object, ObjectKind, RowAction, TriggerDef};
use crate::engine::state::ids::{DatabaseId, ObjectId, ObjectKey, TableKey};

impl Tx<'_> {
    /// Whether any enabled trigger of the table is for the action.
    pub(crate) fn has_triggers(&self, table: TableKey, action: RowAction) -> bool {
        self.enabled_for(table, action).next().is_some()
    }

    /// The triggers that an action fires: its INSTEAD OF trigger, or else its AFTER triggers in order. `running` is the
    /// innermost running trigger. It does not fire itself, unless it is an AFTER trigger in a database that is set to
    /// RECURSIVE_TRIGGERS.
    pub(crate) fn fired_triggers(
        &self,
        table: TableKey,
        action: RowAction,
        running: Option<ObjectKey>,
    ) -> FiredTriggers {
        let instead =
            self.enabled_for(table, action).find(|(key, def)| def.instead_of && running != Some(*key));
        if let Some((key, _)) = instead {
            return FiredTriggers { instead_of: true, triggers: vec![key] };
        }
        let fires = |key: ObjectKey| running != Some(key) || self.is_recursive(table.database);
        let after = self.enabled_for(table, action).filter(|(key, def)| !def.instead_of && fires(*key));
        let mut placed: Vec<_> = after.map(|(key, def)| (def.place(action), key)).collect();
        placed.sort_by_key(|(place, _)| *place);
        FiredTriggers { instead_of: false, triggers: placed.into_iter().map(|(_, key)| key).collect() }
    }

    /// The server's setting `nested triggers`.
    pub(crate) fn allows_nested_triggers(&self) -> bool {
        !self.database_state(DatabaseId(1)).def.has_option("SERVER_NESTED_TRIGGERS", "OFF")
    }

    /// Whether AFTER triggers fire inside these running triggers. With `nested triggers` off, they do not fire
    /// inside another AFTER trigger.
    pub(crate) fn fires_after_triggers_within(&self, running: &[ObjectKey]) -> bool {
        let is_after = |key: &ObjectKey| self.trigger(*key).is_some_and(|def| !def.instead_of);
        !running.iter().any(is_after) || self.allows_nested_triggers()
    }

    /// Keeps a statement's transaction open for the triggers it has fired, by treating it as explicit. Returns whether
    /// it was the statement's own autocommit transaction.
    pub(crate) fn keep_open(&mut self) -> bool {
        if self.transaction.explicit {
            return false;
        }
        self.transaction.explicit = true;
        let session = self.call().session;
        self.core.session_mut(session).trancount = 1;
        true
    }

    /// A trigger that exists.
    pub(crate) fn trigger(&self, key: ObjectKey) -> Option<&TriggerDef> {
        trigger_of(self.state().object(key)?)
    }

    /// Removes the triggers of a table that is dropped.
    pub(in crate::engine) fn remove_triggers(&mut self, table: TableKey) {
        for trigger in self.trigger_ids(table) {
            self.remove_object(ObjectKey::new(table.database, trigger));
        }
    }

    /// The triggers of a table, in order of creation.
    pub(crate) fn triggers_of(&self, table: TableKey) -> impl Iterator<Item = (ObjectKey, &TriggerDef)> {
        let keys =
            self.trigger_ids(table).into_iter().map(move |trigger| ObjectKey::new(table.database, trigger));
        keys.filter_map(|key| Some((key, self.trigger(key)?)))
    }

    /// A table lists its triggers. A view's triggers are found by searching the database's objects.
    pub(in crate::engine) fn trigger_ids(&self, target: ObjectKey) -> Vec<ObjectId> {
        if let Some(def) = self.table_def(target) {
            return def.triggers.clone();
        }
        let all = self.database_state(target.database).objects.iter();
        all.filter(|it| trigger_of(it).is_some_and(|def| def.table == target.object))
            .map(|it| it.id)
            .collect()
    }

    fn enabled_for(
        &self,
        table: TableKey,
        action: RowAction,
    ) -> impl Iterator<Item = (ObjectKey, &TriggerDef)> {
        self.triggers_of(table).filter(move |(_, def)| !def.disabled && def.place(action).is_some())
    }

    fn is_recursive(&self, database: DatabaseId) -> bool {
        let option = self.database_state(database).def.options.get("RECURSIVE_TRIGGERS");
        option.is_some_and(|value| value.eq_ignore_ascii_case("ON"))
    }
}

/// The triggers that an action on a table fires.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct FiredTriggers {
    /// Whether it runs instead of the action.
    pub instead_of: bool,
    /// The triggers, in their order.
    pub triggers: Vec<ObjectKey>,
}

pub(in crate::engine) fn trigger_of(object: &Arc<Object>) -> Option<&TriggerDef> {
    match &object.kind {
        ObjectKind::Trigger(trigger) => Some(trigger),
        _ => None,
    }
}
