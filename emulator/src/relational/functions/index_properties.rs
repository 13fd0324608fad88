//! INDEXPROPERTY: the properties of a table's index.
//!
//! NULL for unknown tables, indexes and properties, as documented.

use super::{Call, Function, Parameter, int, of_session};
use crate::engine::{KeyDef, ObjectId, ObjectKey, ObjectKind, Op, same_name};
use crate::relational::environment::Context;
use crate::unbuilt;
use crate::value::Value;

/// The function of this file.
pub(super) const FUNCTIONS: &[Function] = &[of_session(
    "INDEXPROPERTY",
    &[Parameter::Int, Parameter::Unicode, Parameter::Unicode],
    int,
    index_property,
)
.requiring(3)];

fn index_property(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let object = ctx.tx.visible_object(ObjectKey::new(ctx.tx.database(), ObjectId(call.int(0))));
    let Some(ObjectKind::Table(table)) = object.map(|object| &object.kind) else { return Ok(Value::Null) };
    let wanted = call.string(1);
    let found = table.numbered_keys().find(|(_, key)| same_name(&key.name, &wanted));
    let Some((id, key)) = found else { return Ok(Value::Null) };
    let name = call.string(2);
    Ok(property(&name.to_lowercase(), id, key)
        .map_or_else(|| unbuilt::property(&name), |it| Ok(it.into()))?)
}

fn property(name: &str, id: i32, key: &KeyDef) -> Option<i32> {
    Some(match name {
        "indexid" => id,
        "isunique" => i32::from(key.unique),
        "isclustered" => i32::from(key.options.clustered),
        "isdisabled" => i32::from(key.options.disabled),
        "indexfillfactor"
        | "isautostatistics"
        | "iscolumnstore"
        | "isfulltextkey"
        | "ishypothetical"
        | "isoptimizedforsequentialkey"
        | "ispadindex"
        | "ispagelockdisallowed"
        | "isrowlockdisallowed"
        | "isstatistics" => 0,
        _ => return None,
    })
}
