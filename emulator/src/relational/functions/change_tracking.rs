//! Functions about tracked changes in the current database.

use super::{Call, Function, Parameter, bigint, of_session, pure};
use crate::engine::{ObjectId, ObjectKey, Op, Permission};
use crate::error::SqlError;
use crate::relational::environment::Context;
use crate::relational::errors;
use crate::value::{SqlType, Value};

/// The functions of this file.
pub(super) const FUNCTIONS: &[Function] = &[
    of_session("CHANGE_TRACKING_CURRENT_VERSION", &[], bigint, current_version),
    of_session("CHANGE_TRACKING_MIN_VALID_VERSION", &[Parameter::Int], bigint, min_valid_version)
        .requiring(1),
    pure(
        "CHANGE_TRACKING_IS_COLUMN_IN_MASK",
        &[Parameter::Int, Parameter::Binary],
        |_| SqlType::Bit,
        is_column_in_mask,
    )
    .seeing_nulls(),
];

/// The version of the last transaction that changed a tracked table; NULL where nothing is tracked.
fn current_version(_: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    Ok(ctx.tx.change_version().map_or(Value::Null, Value::BigInt))
}

/// Also returns NULL if the caller lacks permission to view the table's changes.
fn min_valid_version(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let table = ObjectKey::new(ctx.tx.database(), ObjectId(call.int(0)));
    let tracked = ctx.tx.state().tracked_table(table);
    let allowed = || ctx.tx.require_on_table(Permission::ViewChangeTracking, table).is_ok();
    let version = tracked.filter(|_| allowed()).map(|tracked| tracked.min_valid_version());
    Ok(version.map_or(Value::Null, Value::BigInt))
}

/// Whether a column is in a SYS_CHANGE_COLUMNS. NULL there stands for all columns.
fn is_column_in_mask(call: &Call<'_>) -> Result<Value, SqlError> {
    let (Some(Value::Int(column)), Some(mask)) = (call.arguments.first(), call.arguments.get(1)) else {
        return Ok(Value::Null);
    };
    let Value::Binary(mask) = mask else { return Ok(Value::Bit(true)) };
    if mask.len() < 8 {
        return Err(errors::invalid_column_mask());
    }
    Ok(Value::Bit(mask[4..].chunks_exact(4).any(|id| id == column.to_le_bytes())))
}
