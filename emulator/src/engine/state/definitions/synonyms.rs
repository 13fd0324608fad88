//! The definition of a synonym.

/// The name of the object that a synonym refers to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SynonymDef {
    /// Its database; `None` is that of the synonym.
    pub database: Option<String>,
    /// Its schema; `None` is the reader's default schema, then `dbo`.
    pub schema: Option<String>,
    /// Its name.
    pub name: String,
}
