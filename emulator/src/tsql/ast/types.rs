//! Definitions of types and of XML schema collections.

use super::ddl::TableElement;
use super::name::DataTypeName;
use super::{Expr, ObjectName};

/// CREATE TYPE.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CreateType {
    /// The new name.
    pub(crate) name: ObjectName,
    /// Its definition.
    pub(crate) content: TypeContent,
}

/// The definition of a new type.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum TypeContent {
    /// `FROM base [[NOT] NULL]`
    Alias {
        /// The underlying system type.
        base: DataTypeName,
        /// Without NOT NULL.
        nullable: bool,
    },
    /// `AS TABLE (..)`
    Table(Vec<TableElement>),
}

/// `CREATE XML SCHEMA COLLECTION name AS schemas`, or `ALTER .. ADD schemas`.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct SchemaCollectionDefinition {
    /// CREATE rather than ALTER.
    pub(crate) create: bool,
    /// The collection.
    pub(crate) name: ObjectName,
    /// Text or xml with the schemas.
    pub(crate) schemas: Expr,
}
