//! The view of the parameters of procedures and functions.

use super::Same::Null;
use super::columns::Facets;
use super::{View, ViewColumn, always, bit, name, off, on, optional, required, visible};
use crate::engine::{DatabaseId, ObjectId, ObjectKind, Op, Securable, Tx};
use crate::value::{SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View { schema: "sys", name: "all_parameters", columns: PARAMETERS, rows: parameters },
    View { schema: "sys", name: "parameters", columns: PARAMETERS, rows: parameters },
];

const PARAMETERS: &[ViewColumn] = &[
    required("object_id", SqlType::Int),
    optional("name", SqlType::SYSNAME),
    required("parameter_id", SqlType::Int),
    required("system_type_id", SqlType::TinyInt),
    required("user_type_id", SqlType::Int),
    required("max_length", SqlType::SmallInt),
    required("precision", SqlType::TinyInt),
    required("scale", SqlType::TinyInt),
    required("is_output", SqlType::Bit),
    off("is_cursor_ref"),
    // The catalog sets this for CLR procedures only.
    off("has_default_value"),
    required("is_xml_document", SqlType::Bit),
    always("default_value", SqlType::SqlVariant, Null),
    required("xml_collection_id", SqlType::Int),
    required("is_readonly", SqlType::Bit),
    on("is_nullable"),
    always("encryption_type", SqlType::Int, Null),
    always("encryption_type_desc", SqlType::nvarchar(64), Null),
    always("encryption_algorithm_name", SqlType::SYSNAME, Null),
    always("column_encryption_key_id", SqlType::Int, Null),
    always("column_encryption_key_database_name", SqlType::SYSNAME, Null),
];

fn parameters(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let mut rows = Vec::new();
    let objects = tx.state().database(database).into_iter().flat_map(|database| database.objects.iter());
    for object in objects.filter(|object| visible(tx, Securable::Object(database, object.id))) {
        let ObjectKind::Procedure(module) = &object.kind else { continue };
        let (results, named): (Vec<_>, Vec<_>) = module.signature.iter().partition(|it| it.name.is_empty());
        let placed = (0..).zip(results).chain((1..).zip(named));
        rows.extend(placed.map(|(place, it)| row(object.id, place, it)));
    }
    Ok(rows)
}

fn row(object: ObjectId, place: i32, it: &crate::engine::ModuleParameter) -> Vec<Value> {
    let facets = it.ty.map_or(Facets::TABLE, Facets::of);
    let [user_type, is_document, collection] = facets.referring(it.reference);
    vec![
        object.0.into(),
        name(&it.name),
        place.into(),
        Value::TinyInt(facets.id),
        user_type,
        Value::SmallInt(facets.max_length),
        Value::TinyInt(facets.precision),
        Value::TinyInt(facets.scale),
        bit(it.output),
        is_document,
        collection,
        bit(it.ty.is_none()),
    ]
}
