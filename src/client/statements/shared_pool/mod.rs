//! The table of a dialog pool that several processes share (`sql/06-shared-pool.sql`).
//!
//! A slot is claimed by an update lock in the sending transaction. The claim ends with the transaction or its
//! connection, so a process that dies leaves nothing behind. The lock order is slot, then conversation group. A
//! caller that already holds a group skips locked slots.

use super::template::template;
use super::{Argument, DialogSpec, Statement};
use crate::client::values::{ConversationHandle, SqlValue};

/// Identifies the slots of one pool for one route.
#[derive(Clone, Debug)]
pub(crate) struct SlotKey {
    pub(crate) pool: String,
    pub(crate) route: i64,
}

/// Inserts the missing rows for a route's slots. Safe to run from several processes at once.
pub(crate) fn create_slots<'a>(key: &'a SlotKey, spec: &'a DialogSpec, width: usize) -> Statement<'a> {
    let contract = spec.contract.as_ref().map_or("DEFAULT", |contract| contract.as_str());
    bind_key(Statement::new(template!("sql/create_slots.sql").text()), key)
        .bind_int("@width", i32::try_from(width).unwrap_or(i32::MAX))
        .bind("@from", "nvarchar(256)", Argument::Text(spec.from.as_str()))
        .bind("@to", "nvarchar(256)", Argument::Text(spec.to.as_str()))
        .bind("@contract", "nvarchar(256)", Argument::Text(contract))
}

/// Claims one slot, and waits if it is locked. Returns one row.
pub(crate) fn claim_slot(key: &SlotKey, slot: i32) -> Statement<'_> {
    let text = template!("sql/claim_slot.sql").text();
    bind_key(Statement::new(text), key).bind_int("@place", slot)
}

/// Claims the first unlocked slot. One row, or none.
pub(crate) fn claim_free_slot(key: &SlotKey, width: usize) -> Statement<'_> {
    let text = template!("sql/claim_free_slot.sql").text();
    bind_key(Statement::new(text), key).bind_int("@width", i32::try_from(width).unwrap_or(i32::MAX))
}

/// Records the new dialog of a claimed slot. `fresh` means that the dialog was begun in this transaction.
pub(crate) fn fill_slot(
    key: &SlotKey,
    slot: i32,
    dialog: Option<ConversationHandle>,
    fresh: bool,
    sends: u64,
    bytes: u64,
) -> Statement<'_> {
    let count = |number: u64| Argument::Value(SqlValue::I64(i64::try_from(number).unwrap_or(i64::MAX)));
    let handle = dialog.map_or(SqlValue::Null, |handle| SqlValue::Uuid(handle.as_uuid()));
    bind_key(Statement::new(template!("sql/fill_slot.sql").text()), key)
        .bind_int("@place", slot)
        .bind("@handle", "uniqueidentifier", Argument::Value(handle))
        .bind_int("@fresh", i32::from(fresh))
        .bind("@sends", "bigint", count(sends))
        .bind("@bytes", "bigint", count(bytes))
}

/// Claims the slot of a dialog without waiting, for a caller that holds the lock of the dialog's group. The first
/// result set has the slot, if it was claimed. The second has `held`, the number of slots that contain the dialog.
pub(crate) fn claim_slot_of(pool: &str, dialog: ConversationHandle) -> Statement<'_> {
    Statement::new(template!("sql/claim_slot_of.sql").text())
        .bind("@pool", "nvarchar(64)", Argument::Text(pool))
        .bind_handle("@handle", dialog)
}

fn bind_key<'a>(statement: Statement<'a>, key: &'a SlotKey) -> Statement<'a> {
    statement.bind("@pool", "nvarchar(64)", Argument::Text(&key.pool)).bind(
        "@route",
        "bigint",
        Argument::Value(SqlValue::I64(key.route)),
    )
}
