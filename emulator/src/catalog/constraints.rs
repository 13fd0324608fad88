//! Views of constraints, computed columns and identity columns.
//!
//! The engine identifies constraints by name. Their ids here are derived from the table and the name.

use super::Same::{Null, Number};
use super::columns::{COLUMNS, column_row};
use super::{
    View, ViewColumn, always, bit, datetime, fixed, joined, name, off, on, optional, required, visible,
};
use crate::engine::{
    DatabaseId, ForeignKeyDef, Object, ObjectId, ObjectKind, Op, Securable, TableColumn, TableDef, TableKey,
    Tx,
};
use crate::value::{SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View { schema: "sys", name: "check_constraints", columns: &CHECK_CONSTRAINTS, rows: check_constraints },
    View { schema: "sys", name: "computed_columns", columns: &COMPUTED_COLUMNS, rows: computed_columns },
    View {
        schema: "sys",
        name: "default_constraints",
        columns: &DEFAULT_CONSTRAINTS,
        rows: default_constraints,
    },
    View {
        schema: "sys",
        name: "foreign_key_columns",
        columns: FOREIGN_KEY_COLUMNS,
        rows: foreign_key_columns,
    },
    View { schema: "sys", name: "foreign_keys", columns: &FOREIGN_KEYS, rows: foreign_keys },
    View { schema: "sys", name: "identity_columns", columns: &IDENTITY_COLUMNS, rows: identity_columns },
    View {
        schema: "sys",
        name: "index_columns",
        columns: INDEX_COLUMNS,
        rows: |tx, database| index_columns(tx, database, None),
    },
    View { schema: "sys", name: "key_constraints", columns: &KEY_CONSTRAINTS, rows: key_constraints },
];

/// The object columns that all constraints share.
const OBJECT: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    required("object_id", SqlType::Int),
    always("principal_id", SqlType::Int, Null),
    required("schema_id", SqlType::Int),
    required("parent_object_id", SqlType::Int),
    required("type", SqlType::Char(2)),
    optional("type_desc", SqlType::nvarchar(60)),
    required("create_date", SqlType::DateTime),
    required("modify_date", SqlType::DateTime),
    off("is_ms_shipped"),
    off("is_published"),
    off("is_schema_published"),
];

/// The values of [`OBJECT`].
fn object(table: &Object, constraint: &str, code: &str, description: &str) -> Vec<Value> {
    vec![
        name(constraint),
        constraint_id(table, constraint).into(),
        table.schema.0.into(),
        table.id.0.into(),
        fixed(code, 2),
        name(description),
        datetime(table.created),
        datetime(table.modified),
    ]
}

/// The position of `create_date` in a row of [`object`].
const CREATE_DATE: usize = 6;

/// The id of a constraint. The engine stores constraints by name within their table, so the id is derived from both.
pub(crate) fn constraint_id(table: &Object, constraint: &str) -> i32 {
    let mix = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    let start = table.id.0.to_le_bytes().into_iter().fold(0x811C_9DC5, mix);
    // Objects have positive ids.
    -((constraint.bytes().fold(start, mix) >> 1) as i32).max(1)
}

/// The constraints of all visible tables as rows of `sys.objects`.
pub(super) fn constraint_objects(tx: &Tx<'_>, database: DatabaseId) -> Vec<Vec<Value>> {
    let rows = tables(tx, database).flat_map(|(table, def)| {
        def.constraints().map(move |(constraint, code, description)| {
            let mut row = object(table, constraint, code, description);
            // `principal_id` and `is_ms_shipped` vary in that view.
            row.insert(2, Value::Null);
            row.push(bit(false));
            row
        })
    });
    rows.collect()
}

/// The first constraint of a visible table for which `is_wanted` holds, given its table, name and type.
pub(crate) fn find_constraint<'t>(
    tx: &'t Tx<'_>,
    database: DatabaseId,
    is_wanted: impl Fn(&Object, &str, &str) -> bool,
) -> Option<(&'t Object, &'t str)> {
    tables(tx, database).find_map(|(table, def)| {
        def.constraints()
            .find(|(name, code, _)| is_wanted(table, name, code))
            .map(|(name, ..)| (table, &**name))
    })
}

/// Whether the constraint has a system-generated name.
fn is_made_up(constraint: &str, prefix: &str) -> Value {
    bit(constraint.starts_with(prefix))
}

/// The tables that the acting principal may see.
fn tables<'t>(tx: &'t Tx<'_>, database: DatabaseId) -> impl Iterator<Item = (&'t Object, &'t TableDef)> {
    tables_with_id(tx, database, None)
}

/// The visible table with this id, or all of them.
fn tables_with_id<'t>(
    tx: &'t Tx<'_>,
    database: DatabaseId,
    id: Option<ObjectId>,
) -> impl Iterator<Item = (&'t Object, &'t TableDef)> {
    let objects =
        tx.state().database(database).into_iter().flat_map(move |database| database.objects.only(id));
    objects.filter_map(move |object| match &object.kind {
        ObjectKind::Table(table) if visible(tx, Securable::Object(database, object.id)) => {
            Some((&**object, table))
        }
        _ => None,
    })
}

const CHECK_CONSTRAINTS: [ViewColumn; 19] = joined(
    OBJECT,
    &[
        required("is_disabled", SqlType::Bit),
        off("is_not_for_replication"),
        required("is_not_trusted", SqlType::Bit),
        always("parent_column_id", SqlType::Int, Number(0)),
        optional("definition", SqlType::NVarChar(crate::value::Length::Max)),
        on("uses_database_collation"),
        required("is_system_named", SqlType::Bit),
    ],
);

fn check_constraints(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let rows = |(table, def): (&Object, &TableDef)| {
        let row = |check: &crate::engine::CheckDef| {
            let mut row = object(table, &check.name, "C", "CHECK_CONSTRAINT");
            let definition = name(&format!("({})", check.condition));
            row.extend([bit(check.disabled), bit(check.not_trusted), definition]);
            row.push(is_made_up(&check.name, "CK__"));
            row
        };
        def.checks.iter().map(row).collect::<Vec<_>>()
    };
    Ok(tables(tx, database).flat_map(rows).collect())
}

const DEFAULT_CONSTRAINTS: [ViewColumn; 15] = joined(
    OBJECT,
    &[
        required("parent_column_id", SqlType::Int),
        optional("definition", SqlType::NVarChar(crate::value::Length::Max)),
        required("is_system_named", SqlType::Bit),
    ],
);

fn default_constraints(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let rows = |(table, def): (&Object, &TableDef)| {
        let row = |column: &TableColumn| {
            let constraint = column.default_name.as_deref()?;
            let mut row = object(table, constraint, "D", "DEFAULT_CONSTRAINT");
            let definition = column.default.as_deref().map_or(Value::Null, name);
            row.extend([i32::from(column.id).into(), definition, is_made_up(constraint, "DF__")]);
            Some(row)
        };
        def.columns.iter().filter_map(row).collect::<Vec<_>>()
    };
    Ok(tables(tx, database).flat_map(rows).collect())
}

const KEY_CONSTRAINTS: [ViewColumn; 15] = joined(
    OBJECT,
    &[
        optional("unique_index_id", SqlType::Int),
        required("is_system_named", SqlType::Bit),
        on("is_enforced"),
    ],
);

fn key_constraints(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let rows = |(table, def): (&Object, &TableDef)| {
        let constraints = def.numbered_keys().filter(|(_, key)| key.constraint);
        let rows = constraints.map(|(index, key)| {
            let (code, description, prefix) = match key.primary {
                true => ("PK", "PRIMARY_KEY_CONSTRAINT", "PK__"),
                false => ("UQ", "UNIQUE_CONSTRAINT", "UQ__"),
            };
            let mut row = object(table, &key.name, code, description);
            row[CREATE_DATE] = datetime(key.options.added.unwrap_or(table.created));
            row.extend([index.into(), is_made_up(&key.name, prefix)]);
            row
        });
        rows.collect::<Vec<_>>()
    };
    Ok(tables(tx, database).flat_map(rows).collect())
}

const FOREIGN_KEYS: [ViewColumn; 22] = joined(
    OBJECT,
    &[
        optional("referenced_object_id", SqlType::Int),
        optional("key_index_id", SqlType::Int),
        required("is_disabled", SqlType::Bit),
        off("is_not_for_replication"),
        required("is_not_trusted", SqlType::Bit),
        optional("delete_referential_action", SqlType::TinyInt),
        optional("delete_referential_action_desc", SqlType::nvarchar(60)),
        optional("update_referential_action", SqlType::TinyInt),
        optional("update_referential_action_desc", SqlType::nvarchar(60)),
        required("is_system_named", SqlType::Bit),
    ],
);

fn foreign_keys(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let rows = |(table, def): (&Object, &TableDef)| {
        let row = |key: &ForeignKeyDef| {
            let mut row = object(table, &key.name, "F", "FOREIGN_KEY_CONSTRAINT");
            let index =
                tx.table_def(TableKey::new(database, key.table)).and_then(|it| it.referenced_key(key));
            let (delete, delete_name) = key.on_delete.description();
            let (update, update_name) = key.on_update.description();
            row.extend([
                key.table.0.into(),
                index.map(|(id, _)| id).into(),
                bit(key.disabled),
                bit(key.not_trusted),
                Value::TinyInt(delete),
                name(delete_name),
                Value::TinyInt(update),
                name(update_name),
                bit(key.system_named),
            ]);
            row
        };
        def.foreign_keys.iter().map(row).collect::<Vec<_>>()
    };
    Ok(tables(tx, database).flat_map(rows).collect())
}

const FOREIGN_KEY_COLUMNS: &[ViewColumn] = &[
    required("constraint_object_id", SqlType::Int),
    required("constraint_column_id", SqlType::Int),
    required("parent_object_id", SqlType::Int),
    required("parent_column_id", SqlType::Int),
    required("referenced_object_id", SqlType::Int),
    required("referenced_column_id", SqlType::Int),
];

fn foreign_key_columns(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let rows = |(table, def): (&Object, &TableDef)| {
        let rows = def.foreign_keys.iter().flat_map(|key| {
            let id = constraint_id(table, &key.name);
            (1..).zip(key.columns.iter().zip(&key.referenced)).map(move |(number, (own, referenced))| {
                vec![
                    Value::Int(id),
                    Value::Int(number),
                    table.id.0.into(),
                    i32::from(*own).into(),
                    key.table.0.into(),
                    i32::from(*referenced).into(),
                ]
            })
        });
        rows.collect::<Vec<_>>()
    };
    Ok(tables(tx, database).flat_map(rows).collect())
}

const COMPUTED_COLUMNS: [ViewColumn; 43] = joined(
    COLUMNS,
    &[
        optional("definition", SqlType::NVarChar(crate::value::Length::Max)),
        on("uses_database_collation"),
        off("is_persisted"),
    ],
);

fn computed_columns(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let rows = |(table, def): (&Object, &TableDef)| {
        let row = |column: &TableColumn| {
            let definition = name(column.computed.as_deref()?);
            let mut row = column_row(table, column);
            row.push(definition);
            Some(row)
        };
        def.columns.iter().filter_map(row).collect::<Vec<_>>()
    };
    Ok(tables(tx, database).flat_map(rows).collect())
}

const IDENTITY_COLUMNS: [ViewColumn; 44] = joined(
    COLUMNS,
    &[
        optional("seed_value", SqlType::SqlVariant),
        optional("increment_value", SqlType::SqlVariant),
        optional("last_value", SqlType::SqlVariant),
        off("is_not_for_replication"),
    ],
);

fn identity_columns(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let rows = |(table, def): (&Object, &TableDef)| {
        let row = |column: &TableColumn| {
            let (seed, increment) = column.identity?;
            let data = tx.state().tables.get(&TableKey::new(database, table.id));
            let mut row = column_row(table, column);
            row.extend([seed.into(), increment.into(), data.and_then(|data| data.last_identity()).into()]);
            Some(row)
        };
        def.columns.iter().filter_map(row).collect::<Vec<_>>()
    };
    Ok(tables(tx, database).flat_map(rows).collect())
}

const INDEX_COLUMNS: &[ViewColumn] = &[
    required("object_id", SqlType::Int),
    required("index_id", SqlType::Int),
    required("index_column_id", SqlType::Int),
    required("column_id", SqlType::Int),
    required("key_ordinal", SqlType::TinyInt),
    always("partition_ordinal", SqlType::TinyInt, Number(0)),
    optional("is_descending_key", SqlType::Bit),
    optional("is_included_column", SqlType::Bit),
    always("column_store_order_ordinal", SqlType::TinyInt, Null),
];

pub(super) fn index_columns(tx: &Tx<'_>, database: DatabaseId, id: Option<ObjectId>) -> Op<Vec<Vec<Value>>> {
    let rows_of = |(object, table): (&Object, &TableDef)| {
        let rows = table.numbered_keys().flat_map(|(index, key)| {
            key.columns.iter().chain(&key.options.included).enumerate().map(move |(at, place)| {
                let is_included = at >= key.columns.len();
                vec![
                    object.id.0.into(),
                    index.into(),
                    Value::Int(at as i32 + 1),
                    i32::from(table.columns[*place].id).into(),
                    Value::TinyInt(if is_included { 0 } else { at as u8 + 1 }),
                    bit(key.options.descending.get(at) == Some(&true)),
                    bit(is_included),
                ]
            })
        });
        rows.collect::<Vec<_>>()
    };
    Ok(tables_with_id(tx, database, id).flat_map(rows_of).collect())
}
