//! The views of XML schema collections, of their namespaces, and of the message types that use them.

use std::sync::Arc;

use super::Same::Null;
use super::types::SYS;
use super::{View, ViewColumn, always, datetime, name, optional, required, unset_datetime, visible};
use crate::engine::{DatabaseId, Op, SchemaCollection, Securable, Tx};
use crate::value::{SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View { schema: "sys", name: "xml_schema_collections", columns: COLLECTIONS, rows: collections },
    View { schema: "sys", name: "xml_schema_namespaces", columns: NAMESPACES, rows: namespaces },
    View { schema: "sys", name: "message_type_xml_schema_collection_usages", columns: USAGES, rows: usages },
];

const COLLECTIONS: &[ViewColumn] = &[
    required("xml_collection_id", SqlType::Int),
    required("schema_id", SqlType::Int),
    always("principal_id", SqlType::Int, Null),
    required("name", SqlType::SYSNAME),
    required("create_date", SqlType::DateTime),
    required("modify_date", SqlType::DateTime),
];

const NAMESPACES: &[ViewColumn] = &[
    required("xml_collection_id", SqlType::Int),
    optional("name", SqlType::nvarchar(4000)),
    required("xml_namespace_id", SqlType::Int),
];

const USAGES: &[ViewColumn] =
    &[required("message_type_id", SqlType::Int), required("xml_collection_id", SqlType::Int)];

fn collections(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let mut rows = vec![vec![1.into(), SYS.into(), name("sys"), unset_datetime(), unset_datetime()]];
    rows.extend(seen(tx, database).map(|it| {
        vec![it.id.0.into(), it.schema.0.into(), name(&it.name), datetime(it.created), datetime(it.modified)]
    }));
    Ok(rows)
}

fn namespaces(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let rows = seen(tx, database).flat_map(|it| {
        (1..).zip(it.schemas.namespaces()).map(|(id, text)| vec![it.id.0.into(), name(text), Value::Int(id)])
    });
    Ok(rows.collect())
}

fn usages(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let types = tx.state().database(database).into_iter().flat_map(|it| it.message_types.iter());
    let types = types.filter(|it| visible(tx, Securable::MessageType(database, it.id)));
    Ok(types.filter_map(|it| Some(vec![it.id.0.into(), it.collection?.0.into()])).collect())
}

fn seen<'t>(tx: &'t Tx<'_>, database: DatabaseId) -> impl Iterator<Item = &'t Arc<SchemaCollection>> {
    let all = tx.state().database(database).into_iter().flat_map(|it| it.schema_collections.iter());
    all.filter(move |it| visible(tx, Securable::SchemaCollection(database, it.id)))
}
