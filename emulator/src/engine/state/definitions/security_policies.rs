//! The definition of a row-level security policy.

use std::sync::Arc;

use crate::engine::state::ids::ObjectId;

/// A security policy. It is always schema bound.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SecurityPolicyDef {
    /// `is_enabled`
    pub(crate) enabled: bool,
    pub(crate) predicates: Vec<SecurityPredicate>,
}

/// A call of an inline function, which accepts a row of a table by returning any row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SecurityPredicate {
    pub(crate) kind: PredicateKind,
    pub(crate) table: ObjectId,
    pub(crate) function: ObjectId,
    /// The text of each argument, an expression over the table's columns.
    pub(crate) arguments: Arc<[Arc<str>]>,
    /// The ids of the columns that the arguments use. Unlike positions, ids stay the same when another column is dropped.
    pub(crate) columns: Arc<[u16]>,
}

/// When a predicate applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PredicateKind {
    /// Hides rows from every statement that reads the table.
    Filter,
    /// Blocks all operations: it tests the new rows of INSERT and UPDATE, and the old rows of UPDATE and DELETE.
    Block,
    /// Blocks new rows of INSERT.
    AfterInsert,
    /// Blocks new rows of UPDATE.
    AfterUpdate,
}

impl PredicateKind {
    /// Whether a predicate of this kind also applies where one of the `other` kind does.
    pub(crate) fn covers(self, other: PredicateKind) -> bool {
        self == other || (self == PredicateKind::Block && other != PredicateKind::Filter)
    }
}
