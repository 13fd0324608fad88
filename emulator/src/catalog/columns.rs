//! `sys.columns`: the columns of tables, with the numbers the catalog has for their types.

use std::sync::Arc;

use super::constraints::constraint_id;
use super::types::user_types;
use super::{View, ViewColumn, always, bit, name, off, optional, required, visible};
use crate::catalog::Same::{Null, Number, Text};
use crate::engine::{
    DatabaseId, Object, ObjectId, ObjectKind, Op, Securable, TableColumn, Tx, TypeReference, UserTypeKind,
};
use crate::value::{Length, SqlType, Value, decimal_len, time_len};

pub(super) const VIEWS: &[View] = &[
    View {
        schema: "sys",
        name: "all_columns",
        columns: COLUMNS,
        rows: |tx, database| columns(tx, database, None),
    },
    View {
        schema: "sys",
        name: "columns",
        columns: COLUMNS,
        rows: |tx, database| columns(tx, database, None),
    },
];

/// The columns with which the views describe a table column.
pub(super) const COLUMNS: &[ViewColumn] = &[
    required("object_id", SqlType::Int),
    optional("name", SqlType::SYSNAME),
    required("column_id", SqlType::Int),
    required("system_type_id", SqlType::TinyInt),
    required("user_type_id", SqlType::Int),
    required("max_length", SqlType::SmallInt),
    required("precision", SqlType::TinyInt),
    required("scale", SqlType::TinyInt),
    optional("collation_name", SqlType::SYSNAME),
    optional("is_nullable", SqlType::Bit),
    required("is_ansi_padded", SqlType::Bit),
    required("is_rowguidcol", SqlType::Bit),
    required("is_identity", SqlType::Bit),
    required("is_computed", SqlType::Bit),
    off("is_filestream"),
    off("is_replicated"),
    off("is_non_sql_subscribed"),
    off("is_merge_published"),
    off("is_dts_replicated"),
    required("is_xml_document", SqlType::Bit),
    required("xml_collection_id", SqlType::Int),
    required("default_object_id", SqlType::Int),
    always("rule_object_id", SqlType::Int, Number(0)),
    off("is_sparse"),
    off("is_column_set"),
    always("generated_always_type", SqlType::TinyInt, Number(0)),
    always("generated_always_type_desc", SqlType::nvarchar(60), Text("NOT_APPLICABLE")),
    always("encryption_type", SqlType::Int, Null),
    always("encryption_type_desc", SqlType::nvarchar(64), Null),
    always("encryption_algorithm_name", SqlType::SYSNAME, Null),
    always("column_encryption_key_id", SqlType::Int, Null),
    always("column_encryption_key_database_name", SqlType::SYSNAME, Null),
    off("is_hidden"),
    off("is_masked"),
    always("graph_type", SqlType::Int, Null),
    always("graph_type_desc", SqlType::nvarchar(60), Null),
    off("is_data_deletion_filter_column"),
    always("ledger_view_column_type", SqlType::Int, Null),
    always("ledger_view_column_type_desc", SqlType::nvarchar(60), Null),
    off("is_dropped_ledger_column"),
];

pub(super) fn columns(tx: &Tx<'_>, database: DatabaseId, id: Option<ObjectId>) -> Op<Vec<Vec<Value>>> {
    let Some(database) = tx.state().database(database) else { return Ok(Vec::new()) };
    let seen = |object: &&Arc<Object>| visible(tx, Securable::Object(database.def.id, object.id));
    let mut rows: Vec<_> =
        database.objects.only(id).filter(seen).flat_map(|object| columns_of(object)).collect();
    for ty in user_types(tx, database.def.id) {
        if let UserTypeKind::Table(table) = &ty.kind
            && id.is_none_or(|id| id == ty.object)
        {
            rows.extend(table.columns.iter().map(|column| row(ty.object, column, 0)));
        }
    }
    Ok(rows)
}

fn columns_of(object: &Object) -> Vec<Vec<Value>> {
    let ObjectKind::Table(table) = &object.kind else { return Vec::new() };
    table.columns.iter().map(|column| column_row(object, column)).collect()
}

/// The values of [`COLUMNS`].
pub(super) fn column_row(object: &Object, it: &TableColumn) -> Vec<Value> {
    row(object.id, it, it.default_name.as_ref().map_or(0, |constraint| constraint_id(object, constraint)))
}

fn row(object: ObjectId, it: &TableColumn, default: i32) -> Vec<Value> {
    let facets = Facets::of(it.column.ty);
    let [user_type, is_document, collection] = facets.referring(it.reference);
    let collation = if it.column.ty.is_text() { name(it.collation.name()) } else { Value::Null };
    vec![
        object.0.into(),
        name(&it.column.name),
        i32::from(it.id).into(),
        Value::TinyInt(facets.id),
        user_type,
        Value::SmallInt(facets.max_length),
        Value::TinyInt(facets.precision),
        Value::TinyInt(facets.scale),
        collation,
        bit(it.column.nullable),
        bit(it.column.ty.is_text() || it.column.ty.is_binary()),
        bit(false),
        bit(it.identity.is_some()),
        bit(it.computed.is_some()),
        is_document,
        collection,
        default.into(),
    ]
}

/// How `sys.columns` describes a type: its number in `sys.types`, length in bytes (-1 for max), precision, scale.
pub(crate) struct Facets {
    pub(super) id: u8,
    pub(crate) max_length: i16,
    pub(crate) precision: u8,
    pub(crate) scale: u8,
}

impl Facets {
    /// The facets of a table type.
    pub(super) const TABLE: Facets = Facets::new(243, -1, 0, 0);

    /// `user_type_id`, `is_xml_document` and `xml_collection_id`.
    pub(super) fn referring(&self, reference: Option<TypeReference>) -> [Value; 3] {
        let system = Value::Int(self.id.into());
        match reference {
            None => [system, bit(false), 0.into()],
            Some(TypeReference::User(id)) => [id.0.into(), bit(false), 0.into()],
            Some(TypeReference::Xml { collection, is_document }) => {
                [system, bit(is_document), collection.0.into()]
            }
        }
    }

    const fn new(id: u8, max_length: i16, precision: u8, scale: u8) -> Facets {
        Facets { id, max_length, precision, scale }
    }

    pub(crate) fn of(ty: SqlType) -> Facets {
        match ty {
            SqlType::Bit => Facets::new(104, 1, 1, 0),
            SqlType::TinyInt => Facets::new(48, 1, 3, 0),
            SqlType::SmallInt => Facets::new(52, 2, 5, 0),
            SqlType::Int => Facets::new(56, 4, 10, 0),
            SqlType::BigInt => Facets::new(127, 8, 19, 0),
            SqlType::Decimal { precision, scale } => {
                Facets::new(106, i16::from(decimal_len(precision)), precision, scale)
            }
            SqlType::Money => Facets::new(60, 8, 19, 4),
            SqlType::SmallMoney => Facets::new(122, 4, 10, 4),
            SqlType::Real => Facets::new(59, 4, 24, 0),
            SqlType::Float => Facets::new(62, 8, 53, 0),
            SqlType::UniqueIdentifier => Facets::new(36, 16, 0, 0),
            SqlType::Xml => Facets::new(241, -1, 0, 0),
            SqlType::RowVersion => Facets::new(189, 8, 0, 0),
            SqlType::SqlVariant => Facets::new(98, 8016, 0, 0),
            ty if ty.is_text() || ty.is_binary() => Facets::of_string(ty),
            ty => Facets::of_moment(ty),
        }
    }

    fn of_string(ty: SqlType) -> Facets {
        let (id, length) = match ty {
            SqlType::Char(n) => (175, Length::Limited(n)),
            SqlType::VarChar(length) => (167, length),
            SqlType::NChar(n) => (239, Length::Limited(n * 2)),
            SqlType::NVarChar(Length::Limited(n)) => (231, Length::Limited(n * 2)),
            SqlType::NVarChar(Length::Max) => (231, Length::Max),
            SqlType::Text => (35, Length::Limited(16)),
            SqlType::NText => (99, Length::Limited(16)),
            SqlType::Binary(n) => (173, Length::Limited(n)),
            SqlType::VarBinary(length) => (165, length),
            _ => (34, Length::Limited(16)),
        };
        let bytes = match length {
            Length::Limited(n) => i16::try_from(n).unwrap_or(i16::MAX),
            Length::Max => -1,
        };
        Facets::new(id, bytes, 0, 0)
    }

    fn of_moment(ty: SqlType) -> Facets {
        match ty {
            SqlType::Date => Facets::new(40, 3, 10, 0),
            SqlType::DateTime => Facets::new(61, 8, 23, 3),
            SqlType::SmallDateTime => Facets::new(58, 4, 16, 0),
            SqlType::Time(scale) => {
                Facets::new(41, i16::from(time_len(scale)), 8 + scale + u8::from(scale > 0), scale)
            }
            SqlType::DateTime2(scale) => {
                Facets::new(42, i16::from(time_len(scale)) + 3, 19 + scale + u8::from(scale > 0), scale)
            }
            SqlType::DateTimeOffset(scale) => {
                Facets::new(43, i16::from(time_len(scale)) + 5, 26 + scale + u8::from(scale > 0), scale)
            }
            _ => Facets::new(0, 0, 0, 0),
        }
    }
}
