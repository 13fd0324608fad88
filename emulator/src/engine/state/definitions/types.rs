//! User-defined types, and the XML schema collections used by typed `xml`.

use std::sync::Arc;

use super::TableDef;
use crate::engine::state::ids::{ObjectId, SchemaCollectionId, SchemaId, UserTypeId};
use crate::value::{SqlType, Timestamp};
use crate::xml::Schemas;

/// A type made by CREATE TYPE (`sys.types`).
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct UserType {
    /// `user_type_id`
    pub id: UserTypeId,
    /// The schema it lives in, whose owner owns it.
    pub schema: SchemaId,
    /// Name, unique among the types of its schema.
    pub name: Arc<str>,
    /// `type_table_object_id`: the object id under which `sys.columns` lists the columns of a table type.
    pub object: ObjectId,
    /// Its definition.
    pub kind: UserTypeKind,
}

/// The definition of a user-defined type.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum UserTypeKind {
    /// `FROM base [NOT NULL]`
    Alias {
        /// The underlying system type.
        base: SqlType,
        /// Whether a column of this type is nullable if it specifies neither NULL nor NOT NULL.
        nullable: bool,
    },
    /// `AS TABLE (..)`
    Table(Arc<TableDef>),
}

/// An XML schema collection (`sys.xml_schema_collections`).
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct SchemaCollection {
    /// `xml_collection_id`
    pub id: SchemaCollectionId,
    /// The schema it lives in, whose owner owns it.
    pub schema: SchemaId,
    /// Name, unique among the collections of its schema.
    pub name: Arc<str>,
    /// `create_date`
    pub created: Timestamp,
    /// `modify_date`
    pub modified: Timestamp,
    pub(crate) schemas: Arc<Schemas>,
}

/// What the type of a column or parameter refers to in its database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TypeReference {
    /// An alias or table type.
    User(UserTypeId),
    /// `xml(collection)`
    Xml {
        /// The collection.
        collection: SchemaCollectionId,
        /// DOCUMENT rather than CONTENT.
        is_document: bool,
    },
}
