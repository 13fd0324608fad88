//! Views of schemas and schema objects: tables, queues, procedures (spec 8).

use std::sync::Arc;

use super::{
    View, ViewColumn, always, bit, datetime, fixed, joined, name, off, on, optional, required, visible,
};
use crate::catalog::Same::{Null, Number, Text};
use crate::engine::{
    Activation, DatabaseId, ModuleKind, Object, ObjectId, ObjectKind, Op, QueueDef, Securable, Tx,
};
use crate::value::{SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View { schema: "sys", name: "schemas", columns: SCHEMAS, rows: schemas },
    View { schema: "sys", name: "objects", columns: OBJECTS, rows: objects },
    View { schema: "sys", name: "all_objects", columns: OBJECTS, rows: objects },
    View { schema: "sys", name: "tables", columns: TABLES, rows: |tx, database| tables(tx, database, None) },
    View { schema: "sys", name: "procedures", columns: PROCEDURES, rows: procedures },
    View { schema: "sys", name: "views", columns: VIEW_ROWS, rows: views },
    View { schema: "sys", name: "all_views", columns: VIEW_ROWS, rows: views },
    View { schema: "sys", name: "system_objects", columns: OBJECTS, rows: system_views },
    View { schema: "sys", name: "system_views", columns: VIEW_ROWS, rows: system_views },
    View {
        schema: "sys",
        name: "service_queues",
        columns: SERVICE_QUEUES,
        rows: |tx, database| service_queues(tx, database, None),
    },
    View {
        schema: "sys",
        name: "internal_tables",
        columns: INTERNAL_TABLES,
        rows: |tx, database| internal_tables(tx, database, None),
    },
];

const SCHEMAS: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    required("schema_id", SqlType::Int),
    optional("principal_id", SqlType::Int),
];

fn schemas(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let Some(database) = tx.state().database(database) else { return Ok(Vec::new()) };
    Ok(database.schemas.iter().map(|it| vec![name(&it.name), it.id.0.into(), it.owner.0.into()]).collect())
}

pub(super) const OBJECTS: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    required("object_id", SqlType::Int),
    optional("principal_id", SqlType::Int),
    required("schema_id", SqlType::Int),
    required("parent_object_id", SqlType::Int),
    optional("type", SqlType::Char(2)),
    optional("type_desc", SqlType::nvarchar(60)),
    required("create_date", SqlType::DateTime),
    required("modify_date", SqlType::DateTime),
    required("is_ms_shipped", SqlType::Bit),
    off("is_published"),
    off("is_schema_published"),
];

/// Every schema object, the internal table of each queue, and the constraints of tables.
pub(super) fn objects(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let mut rows = rows_where(tx, (database, None), |_| true, object_row);
    rows.extend(rows_where(tx, (database, None), is_queue, internal_table_object));
    rows.extend(super::constraints::constraint_objects(tx, database));
    Ok(rows)
}

/// The rows of `sys.objects` with this id. Only internal tables and constraints have negative ids; they are
/// found among all rows.
pub(super) fn objects_with_id(
    tx: &Tx<'_>,
    database: DatabaseId,
    id: Option<ObjectId>,
) -> Op<Vec<Vec<Value>>> {
    match id {
        Some(ObjectId(0..)) => Ok(rows_where(tx, (database, id), |_| true, object_row)),
        _ => objects(tx, database),
    }
}

const TABLES: &[ViewColumn] = &joined::<{ OBJECTS.len() + TABLE_COLUMNS.len() }>(OBJECTS, TABLE_COLUMNS);

const TABLE_COLUMNS: &[ViewColumn] = &[
    always("lob_data_space_id", SqlType::Int, Number(0)),
    always("filestream_data_space_id", SqlType::Int, Null),
    required("max_column_id_used", SqlType::Int),
    off("lock_on_bulk_load"),
    on("uses_ansi_nulls"),
    off("is_replicated"),
    off("has_replication_filter"),
    off("is_merge_published"),
    off("is_sync_tran_subscribed"),
    off("has_unchecked_assembly_data"),
    always("text_in_row_limit", SqlType::Int, Number(0)),
    off("large_value_types_out_of_row"),
    off("is_tracked_by_cdc"),
    optional("lock_escalation", SqlType::TinyInt),
    optional("lock_escalation_desc", SqlType::nvarchar(60)),
    off("is_filetable"),
    off("is_memory_optimized"),
    always("durability", SqlType::TinyInt, Number(0)),
    always("durability_desc", SqlType::nvarchar(60), Text("SCHEMA_AND_DATA")),
    always("temporal_type", SqlType::TinyInt, Number(0)),
    always("temporal_type_desc", SqlType::nvarchar(60), Text("NON_TEMPORAL_TABLE")),
    always("history_table_id", SqlType::Int, Null),
    off("is_remote_data_archive_enabled"),
    off("is_external"),
    always("history_retention_period", SqlType::Int, Null),
    always("history_retention_period_unit", SqlType::Int, Null),
    always("history_retention_period_unit_desc", SqlType::nvarchar(10), Null),
    off("is_node"),
    off("is_edge"),
    always("data_retention_period", SqlType::Int, Number(-1)),
    always("data_retention_period_unit", SqlType::Int, Number(-1)),
    always("data_retention_period_unit_desc", SqlType::nvarchar(10), Text("INFINITE")),
    always("ledger_type", SqlType::TinyInt, Number(0)),
    always("ledger_type_desc", SqlType::nvarchar(60), Text("NON_LEDGER_TABLE")),
    always("ledger_view_id", SqlType::Int, Null),
    off("is_dropped_ledger_table"),
];

pub(super) fn tables(tx: &Tx<'_>, database: DatabaseId, id: Option<ObjectId>) -> Op<Vec<Vec<Value>>> {
    let row = |object: &Object| {
        let mut row = object_row(object);
        if let ObjectKind::Table(table) = &object.kind {
            let escalation = ["TABLE", "DISABLE", "AUTO"][usize::from(table.lock_escalation)];
            row.extend([
                i32::from(table.last_column).into(),
                Value::TinyInt(table.lock_escalation),
                name(escalation),
            ]);
        }
        row
    };
    Ok(rows_where(tx, (database, id), |kind| matches!(kind, ObjectKind::Table(_)), row))
}

const VIEW_ROWS: &[ViewColumn] = &joined::<{ OBJECTS.len() + VIEW_COLUMNS.len() }>(OBJECTS, VIEW_COLUMNS);

const VIEW_COLUMNS: &[ViewColumn] = &[
    off("is_replicated"),
    off("has_replication_filter"),
    off("has_opaque_metadata"),
    off("has_unchecked_assembly_data"),
    off("with_check_option"),
    off("is_date_correlation_view"),
    off("is_tracked_by_cdc"),
    off("has_snapshot"),
    always("ledger_view_type", SqlType::TinyInt, Number(0)),
    always("ledger_view_type_desc", SqlType::nvarchar(60), Text("NON_LEDGER_VIEW")),
    off("is_dropped_ledger_view"),
];

fn views(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let is_view =
        |kind: &ObjectKind| matches!(kind, ObjectKind::Procedure(module) if module.kind == ModuleKind::View);
    Ok(rows_where(tx, (database, None), is_view, object_row))
}

/// The system views, which every database has. Their ids match the results of `OBJECT_ID`.
fn system_views(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let Some(database) = tx.state().database(database) else { return Ok(Vec::new()) };
    let row = |view: &View| {
        let schema = if view.schema == "sys" { 4 } else { 3 };
        vec![
            name(view.name),
            super::view_id(Some(view.schema), view.name).into(),
            Value::Null,
            schema.into(),
            0.into(),
            fixed("V", 2),
            name("VIEW"),
            datetime(database.def.created),
            datetime(database.def.created),
            bit(true),
        ]
    };
    Ok(super::families().flatten().map(row).collect())
}

const PROCEDURES: &[ViewColumn] =
    &joined::<{ OBJECTS.len() + PROCEDURE_COLUMNS.len() }>(OBJECTS, PROCEDURE_COLUMNS);

const PROCEDURE_COLUMNS: &[ViewColumn] = &[
    off("is_auto_executed"),
    off("is_execution_replicated"),
    off("is_repl_serializable_only"),
    off("skips_repl_constraints"),
];

fn procedures(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let is_procedure = |kind: &ObjectKind| match kind {
        ObjectKind::Procedure(module) => module.kind == ModuleKind::Procedure,
        _ => false,
    };
    Ok(rows_where(tx, (database, None), is_procedure, object_row))
}

fn rows_where(
    tx: &Tx<'_>,
    (database, id): (DatabaseId, Option<ObjectId>),
    wanted: impl Fn(&ObjectKind) -> bool,
    row: impl Fn(&Object) -> Vec<Value>,
) -> Vec<Vec<Value>> {
    let objects = tx.state().database(database).map(|database| &database.objects);
    let objects = objects.into_iter().flat_map(|objects| objects.only(id));
    let seen = |object: &Object| visible(tx, Securable::Object(database, object.id));
    objects.filter(|object| wanted(&object.kind) && seen(object)).map(|object| row(object)).collect()
}

pub(super) fn object_row(it: &Object) -> Vec<Value> {
    vec![
        name(&it.name),
        it.id.0.into(),
        it.owner.map(|owner| owner.0).into(),
        it.schema.0.into(),
        parent(it).into(),
        fixed(it.kind.type_code(), 2),
        name(it.kind.type_description()),
        datetime(it.created),
        datetime(it.modified),
        bit(it.is_system),
    ]
}

/// The id of a trigger's table; 0 for all other objects.
fn parent(it: &Object) -> i32 {
    match &it.kind {
        ObjectKind::Trigger(trigger) => trigger.table.0,
        _ => 0,
    }
}

fn is_queue(kind: &ObjectKind) -> bool {
    matches!(kind, ObjectKind::Queue(_))
}

const SERVICE_QUEUES: &[ViewColumn] =
    &joined::<{ OBJECTS.len() + QUEUE_COLUMNS.len() }>(OBJECTS, QUEUE_COLUMNS);

const QUEUE_COLUMNS: &[ViewColumn] = &[
    optional("max_readers", SqlType::SmallInt),
    optional("activation_procedure", SqlType::nvarchar(776)),
    optional("execute_as_principal_id", SqlType::Int),
    required("is_activation_enabled", SqlType::Bit),
    required("is_receive_enabled", SqlType::Bit),
    required("is_enqueue_enabled", SqlType::Bit),
    required("is_retention_enabled", SqlType::Bit),
    optional("is_poison_message_handling_enabled", SqlType::Bit),
];

pub(super) fn service_queues(tx: &Tx<'_>, database: DatabaseId, id: Option<ObjectId>) -> Op<Vec<Vec<Value>>> {
    Ok(rows_where(tx, (database, id), is_queue, |object| {
        let mut row = object_row(object);
        if let ObjectKind::Queue(queue) = &object.kind {
            row.extend(queue_columns(queue));
        }
        row
    }))
}

fn queue_columns(it: &QueueDef) -> [Value; 8] {
    let activation = it.activation.as_ref();
    let readers =
        activation.map_or(0, |activation| i16::try_from(activation.max_readers).unwrap_or(i16::MAX));
    [
        Value::SmallInt(readers),
        activation.map_or(Value::Null, |activation| name(&activation_procedure(activation))),
        activation.map(|activation| activation.execute_as.catalog_value()).into(),
        bit(activation.is_some_and(|activation| activation.enabled)),
        bit(it.receive_enabled),
        bit(it.enqueue_enabled),
        bit(it.retention),
        bit(it.poison_handling),
    ]
}

/// Two bracketed parts, three only when the statement named another database (U-51).
fn activation_procedure(it: &Activation) -> String {
    let parts = it.database.iter().chain([&it.schema, &it.procedure]);
    parts.map(|part: &Arc<str>| format!("[{}]", part.replace(']', "]]"))).collect::<Vec<_>>().join(".")
}

/// The id of a queue's internal table is the negated id of the queue. That is unique and easy to reverse.
pub(super) fn internal_id(queue: &Object) -> i32 {
    -queue.id.0
}

/// The queue that owns an internal table. Any other id is returned unchanged.
pub(super) fn owner_id(table: ObjectId) -> ObjectId {
    ObjectId(table.0.wrapping_abs())
}

const INTERNAL_TABLES: &[ViewColumn] =
    &joined::<{ OBJECTS.len() + INTERNAL_TABLE_COLUMNS.len() }>(OBJECTS, INTERNAL_TABLE_COLUMNS);

const INTERNAL_TABLE_COLUMNS: &[ViewColumn] = &[
    always("internal_type", SqlType::TinyInt, Number(201)),
    always("internal_type_desc", SqlType::nvarchar(60), Text("QUEUE_MESSAGES")),
    required("parent_id", SqlType::Int),
    always("parent_minor_id", SqlType::Int, Number(0)),
    always("lob_data_space_id", SqlType::Int, Number(1)),
    always("filestream_data_space_id", SqlType::Int, Null),
];

/// Id of the schema `sys`, which internal tables belong to.
const SYS: i32 = 4;

/// One internal table for each queue. Joined with `sys.partitions`, it supports the usual query that counts messages
/// without reading them (spec 8).
pub(super) fn internal_tables(
    tx: &Tx<'_>,
    database: DatabaseId,
    id: Option<ObjectId>,
) -> Op<Vec<Vec<Value>>> {
    let row = |queue: &Object| {
        let mut row = internal_table_object(queue);
        row.push(queue.id.0.into());
        row
    };
    Ok(rows_where(tx, (database, id), is_queue, row))
}

/// The internal table of a queue as a row of `sys.objects`.
fn internal_table_object(queue: &Object) -> Vec<Value> {
    vec![
        name(&format!("queue_messages_{}", queue.id.0)),
        internal_id(queue).into(),
        Value::Null,
        SYS.into(),
        queue.id.0.into(),
        fixed("IT", 2),
        name("INTERNAL_TABLE"),
        datetime(queue.created),
        datetime(queue.created),
        bit(true),
    ]
}
