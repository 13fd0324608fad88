//! `sys.indexes`: heaps, keys and indexes of tables. Clustering does not change the order of rows here.

use super::{View, ViewColumn, always, bit, name, off, optional, required, visible};
use crate::catalog::Same::Null;
use crate::engine::{DatabaseId, KeyDef, Object, ObjectId, ObjectKind, Op, Securable, Tx};
use crate::value::{SqlType, Value};

pub(super) const VIEWS: &[View] = &[View {
    schema: "sys",
    name: "indexes",
    columns: INDEXES,
    rows: |tx, database| indexes(tx, database, None),
}];

const INDEXES: &[ViewColumn] = &[
    required("object_id", SqlType::Int),
    optional("name", SqlType::SYSNAME),
    required("index_id", SqlType::Int),
    required("type", SqlType::TinyInt),
    optional("type_desc", SqlType::nvarchar(60)),
    optional("is_unique", SqlType::Bit),
    optional("data_space_id", SqlType::Int),
    optional("ignore_dup_key", SqlType::Bit),
    optional("is_primary_key", SqlType::Bit),
    optional("is_unique_constraint", SqlType::Bit),
    required("fill_factor", SqlType::TinyInt),
    optional("is_padded", SqlType::Bit),
    optional("is_disabled", SqlType::Bit),
    optional("is_hypothetical", SqlType::Bit),
    off("is_ignored_in_optimization"),
    optional("allow_row_locks", SqlType::Bit),
    optional("allow_page_locks", SqlType::Bit),
    optional("has_filter", SqlType::Bit),
    optional("filter_definition", SqlType::NVarChar(crate::value::Length::Max)),
    always("compression_delay", SqlType::Int, Null),
    off("suppress_dup_key_messages"),
    off("auto_created"),
    off("optimize_for_sequential_key"),
];

pub(super) fn indexes(tx: &Tx<'_>, database: DatabaseId, id: Option<ObjectId>) -> Op<Vec<Vec<Value>>> {
    let Some(database) = tx.state().database(database) else { return Ok(Vec::new()) };
    let seen = database.objects.only(id).filter(|it| visible(tx, Securable::Object(database.def.id, it.id)));
    Ok(seen.flat_map(|object| indexes_of(object)).collect())
}

fn indexes_of(object: &Object) -> Vec<Vec<Value>> {
    let ObjectKind::Table(table) = &object.kind else { return Vec::new() };
    let heap = table.clustered_key().is_none().then(|| row(object, (0, 0, "HEAP"), None));
    let keys = table.numbered_keys().map(|(id, key)| {
        let (kind, description) = if key.options.clustered { (1, "CLUSTERED") } else { (2, "NONCLUSTERED") };
        row(object, (id, kind, description), Some(key))
    });
    heap.into_iter().chain(keys).collect()
}

fn row(object: &Object, (id, kind, description): (i32, u8, &str), key: Option<&KeyDef>) -> Vec<Value> {
    let no_page_locks = match key {
        Some(key) => key.options.no_page_locks,
        None => matches!(&object.kind, ObjectKind::Table(table) if table.heap_without_page_locks),
    };
    let filter = key.and_then(|key| key.options.filter.as_ref());
    vec![
        object.id.0.into(),
        key.map_or(Value::Null, |key| name(&key.name)),
        id.into(),
        Value::TinyInt(kind),
        name(description),
        bit(key.is_some_and(|key| key.unique)),
        1.into(),
        bit(key.is_some_and(|key| key.ignore_duplicates)),
        bit(key.is_some_and(|key| key.primary)),
        bit(key.is_some_and(|key| key.constraint && !key.primary)),
        Value::TinyInt(0),
        bit(false),
        bit(key.is_some_and(|key| key.options.disabled)),
        bit(false),
        bit(true),
        bit(!no_page_locks),
        bit(filter.is_some()),
        filter.map_or(Value::Null, |filter| name(&filter.text)),
    ]
}
