//! Views of change tracking.

use super::{View, ViewColumn, always, bit, name, optional, required, visible};
use crate::catalog::Same::Null;
use crate::engine::{DatabaseId, Op, Securable, Tx};
use crate::value::{SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View { schema: "sys", name: "change_tracking_databases", columns: DATABASES, rows: databases },
    View { schema: "sys", name: "change_tracking_tables", columns: TABLES, rows: tables },
];

const DATABASES: &[ViewColumn] = &[
    required("database_id", SqlType::Int),
    optional("is_auto_cleanup_on", SqlType::Bit),
    optional("retention_period", SqlType::Int),
    optional("retention_period_units", SqlType::TinyInt),
    optional("retention_period_units_desc", SqlType::nvarchar(60)),
    always("max_cleanup_version", SqlType::BigInt, Null),
];

/// Covers the whole instance, like `sys.databases`.
fn databases(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let tracked = tx.state().databases.values().filter_map(|it| Some((it.def.id, it.def.change_tracking?)));
    let row = |(id, retention): (DatabaseId, crate::engine::ChangeRetention)| {
        vec![
            id.0.into(),
            bit(retention.auto_cleanup),
            Value::Int(i32::try_from(retention.period).unwrap_or(i32::MAX)),
            Value::TinyInt(retention.unit.code()),
            name(retention.unit.name()),
        ]
    };
    Ok(tracked.map(row).collect())
}

const TABLES: &[ViewColumn] = &[
    required("object_id", SqlType::Int),
    required("is_track_columns_updated_on", SqlType::Bit),
    optional("begin_version", SqlType::BigInt),
    optional("cleanup_version", SqlType::BigInt),
    optional("min_valid_version", SqlType::BigInt),
];

fn tables(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let seen = |it: &crate::engine::TrackedTable| visible(tx, Securable::Object(database, it.table.object));
    let row = |it: crate::engine::TrackedTable| {
        vec![
            it.table.object.0.into(),
            bit(it.columns),
            Value::BigInt(it.begin_version),
            it.cleanup_version.map_or(Value::Null, Value::BigInt),
            Value::BigInt(it.min_valid_version()),
        ]
    };
    Ok(tx.state().tracked_tables(database).filter(seen).map(row).collect())
}
