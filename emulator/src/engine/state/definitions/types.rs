//! Types that users define, and the XML schema collections that xml is typed by.

use std::sync::Arc;

use super::TableDef;
use crate::engine::state::ids::{ObjectId, SchemaCollectionId, SchemaId, UserTypeId};
use crate::value::{SqlType, Timestamp};
use crate::xml::Schemas;

/// A type made by CREATE TYPE (`sys.types`).
#[derive(Debug, Clone, PartialEq)]
pub struct UserType {
    /// `user_type_id`
    pub id: UserTypeId,
    /// The schema it lives in, whose owner owns it.
    pub schema: SchemaId,
    /// Name, unique among the types of its schema.
    pub name: Arc<str>,
    /// `type_table_object_id`: what `sys.columns` lists the columns of a table type under.
    pub object: ObjectId,
    /// What it stands for.
    pub kind: UserTypeKind,
}

/// What a type of a user stands for.
#[derive(Debug, Clone, PartialEq)]
pub enum UserTypeKind {
    /// `FROM base [NOT NULL]`
    Alias {
        /// The type of the system.
        base: SqlType,
        /// Whether a column may be NULL of which nothing is said.
        nullable: bool,
    },
    /// `AS TABLE (..)`
    Table(Arc<TableDef>),
}

/// An XML schema collection (`sys.xml_schema_collections`).
#[derive(Debug, Clone, PartialEq)]
pub struct SchemaCollection {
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
pub enum TypeReference {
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
