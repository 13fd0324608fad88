//! Views of the texts of procedures, triggers and views.

use super::{View, ViewColumn, always, bit, name, off, on, optional, required, visible};
use crate::catalog::Same::Null;
use crate::engine::{DatabaseId, ModuleDef, Object, ObjectId, ObjectKind, Op, Permission, Securable, Tx};
use crate::value::{Length, SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View {
        schema: "sys",
        name: "sql_modules",
        columns: MODULES,
        rows: |tx, database| modules(tx, database, None),
    },
    View {
        schema: "sys",
        name: "all_sql_modules",
        columns: MODULES,
        rows: |tx, database| modules(tx, database, None),
    },
    View { schema: "sys", name: "syscomments", columns: COMMENTS, rows: comments },
];

const MODULES: &[ViewColumn] = &[
    required("object_id", SqlType::Int),
    optional("definition", SqlType::NVarChar(Length::Max)),
    on("uses_ansi_nulls"),
    optional("uses_quoted_identifier", SqlType::Bit),
    optional("is_schema_bound", SqlType::Bit),
    on("uses_database_collation"),
    off("is_recompiled"),
    off("null_on_null_input"),
    optional("execute_as_principal_id", SqlType::Int),
    off("uses_native_compilation"),
    off("inline_type"),
    off("is_inlineable"),
];

pub(super) fn modules(tx: &Tx<'_>, database: DatabaseId, id: Option<ObjectId>) -> Op<Vec<Vec<Value>>> {
    Ok(seen(tx, database, id, |object, module, text| {
        vec![
            object.id.0.into(),
            text,
            bit(module.quoted_identifier),
            bit(module.schema_bound),
            module.execute_as.map(|user| user.0).into(),
        ]
    }))
}

const COMMENTS: &[ViewColumn] = &[
    required("id", SqlType::Int),
    always("number", SqlType::SmallInt, super::Same::Number(1)),
    always("colid", SqlType::SmallInt, super::Same::Number(1)),
    always("status", SqlType::SmallInt, super::Same::Number(0)),
    always("ctext", SqlType::VarBinary(Length::Limited(8000)), Null),
    always("texttype", SqlType::SmallInt, super::Same::Number(2)),
    always("language", SqlType::SmallInt, super::Same::Number(0)),
    off("encrypted"),
    off("compressed"),
    optional("text", SqlType::nvarchar(4000)),
];

/// One row for each module text, truncated to fit the column. The rest of the text is in `sys.sql_modules`.
fn comments(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(seen(tx, database, None, |object, module, text| {
        let shown: String = module.text.chars().take(4000).collect();
        vec![object.id.0.into(), if text.is_null() { text } else { name(&shown) }]
    }))
}

/// The modules of a database, or the one with this id. Their text is visible with VIEW DEFINITION permission.
fn seen(
    tx: &Tx<'_>,
    database: DatabaseId,
    id: Option<ObjectId>,
    row: impl Fn(&Object, &ModuleDef, Value) -> Vec<Value>,
) -> Vec<Vec<Value>> {
    let Some(state) = tx.state().database(database) else { return Vec::new() };
    let rows = state.objects.only(id).filter_map(|object| {
        let module = match &object.kind {
            ObjectKind::Procedure(module) => module,
            ObjectKind::Trigger(trigger) => &trigger.module,
            _ => return None,
        };
        let securable = Securable::Object(database, object.id);
        let readable = tx.has_permission(Permission::ViewDefinition, securable);
        let text = module.definition().filter(|_| readable).map_or(Value::Null, name);
        visible(tx, securable).then(|| row(object, module, text))
    });
    rows.collect()
}
