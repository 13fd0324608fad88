//! Determines from a committing transaction's log which subscriptions it fires.

use std::sync::Arc;

use super::{Reason, Subscription};
use crate::engine::instance::core::Core;
use crate::engine::instance::statement::Call;
use crate::engine::instance::tx::Tx;
use crate::engine::state::ids::{ObjectKey, TableKey};
use crate::engine::state::undo::Undo;
use crate::value::{Timestamp, Value};

/// Something that a transaction did to a table.
struct Change {
    table: TableKey,
    reason: Reason,
    /// The row before and after; none for changes of the whole table.
    rows: Vec<Arc<[Value]>>,
}

impl Tx<'_> {
    /// Whether the transaction has changed a table that a subscription watches.
    pub(crate) fn changes_watched_table(&self) -> bool {
        let active = &self.core.broker.subscriptions.active;
        let is_watched = |table: &TableKey| active.values().any(|it| it.query.tables.contains(table));
        !active.is_empty()
            && self.transaction.log.records().iter().any(|record| match record {
                Undo::Row(table, ..) | Undo::Table(table, _) => is_watched(table),
                _ => false,
            })
    }
}

impl Core {
    /// Removes the subscriptions that a transaction fires, while its log can still be read. This costs nothing if there
    /// are no subscriptions.
    pub(in crate::engine) fn fire_subscriptions(&mut self, call: &Call, log: &[Undo]) {
        if self.broker.subscriptions.active.is_empty() {
            return;
        }
        for record in log {
            if let Undo::Database(id, Some(_)) = record
                && self.state.database(*id).is_none()
            {
                self.broker.subscriptions.active.retain(|_, it| it.database != *id);
            }
            let Some(change) = self.change(record) else { continue };
            for subscription in self.subscriptions_on(change.table) {
                if self.counts(call, &subscription, &change) {
                    self.broker.subscriptions.active.remove(&subscription.id);
                    self.broker.subscriptions.fired.push((subscription, change.reason));
                }
            }
        }
    }

    /// Notifies subscribers of committed changes, and closes the dialogs that they have ended.
    pub(in crate::engine) fn tell_subscribers(&mut self, now: Timestamp) {
        for (subscription, reason) in std::mem::take(&mut self.broker.subscriptions.fired) {
            self.in_background(subscription.database, now, |tx| tx.notify(&subscription, reason));
        }
        for dialog in std::mem::take(&mut self.broker.subscriptions.ended) {
            self.close_dialog(dialog, now);
        }
    }

    fn subscriptions_on(&self, table: TableKey) -> Vec<Arc<Subscription>> {
        let all = self.broker.subscriptions.active.values();
        all.filter(|it| it.query.tables.contains(&table)).cloned().collect()
    }

    fn counts(&mut self, call: &Call, subscription: &Subscription, change: &Change) -> bool {
        let Some(filter) = subscription.query.filter.as_ref().filter(|_| !change.rows.is_empty()) else {
            return true;
        };
        self.look(call, |tx| change.rows.iter().any(|row| filter.takes(row, tx)))
    }

    fn change(&self, record: &Undo) -> Option<Change> {
        match record {
            Undo::Row(table, id, before) => {
                let after = self.state.tables.get(table)?.get(*id)?;
                let info = match before {
                    None => "insert",
                    Some(_) if after.deleted_by.is_some() => "delete",
                    Some(_) => "update",
                };
                let before = before.iter().map(|row| Arc::clone(&row.values));
                let rows = before.chain([Arc::clone(&after.values)]).collect();
                Some(Change { table: *table, reason: ["change", "data", info], rows })
            }
            Undo::Object(database, id, Some(_)) => {
                let table = ObjectKey::new(*database, *id);
                let info = if self.state.object(table).is_some() { "alter" } else { "drop" };
                Some(Change { table, reason: ["change", "object", info], rows: Vec::new() })
            }
            Undo::Table(table, Some(_)) => {
                let exists = self.state.tables.contains_key(table);
                let reason =
                    if exists { ["change", "data", "truncate"] } else { ["change", "object", "drop"] };
                Some(Change { table: *table, reason, rows: Vec::new() })
            }
            _ => None,
        }
    }
}
