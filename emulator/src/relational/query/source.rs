//! Row sources: tables, queues, views, values, and joins of these.

use std::rc::Rc;

use super::access::EqualColumns;
use super::change_table::Changes;
use super::hints::TableLock;
use super::open_json::OpenJson;
use super::plan::Plan;
use super::recursion::StepRows;
use super::table_call::TableCall;
use crate::catalog::View;
use crate::engine::{DatabaseId, QueueKey, ReadHint, ReadOptions, TableKey};
use crate::relational::expression::scope::ScopeColumn;
use crate::relational::expression::{Bound, Predicate};
use crate::relational::row_security::RowTest;
use crate::relational::user_functions::FunctionRows;
use crate::tsql::ast::query::JoinKind;
use crate::xquery::Query;

/// Where rows come from.
#[derive(Debug)]
pub(crate) enum Source {
    /// One row without columns: no FROM.
    Nothing,
    /// A table.
    Table {
        /// The table.
        key: TableKey,
        /// How it is read.
        options: ReadOptions,
        /// What TABLOCK or TABLOCKX asks for.
        table_lock: Option<TableLock>,
        /// The computed columns whose stored values may be out of date, by their places.
        recomputed: Vec<(usize, Bound)>,
        /// The filter predicate of its security policy.
        policy: Option<Rc<RowTest>>,
        /// Rows end with their id.
        with_ids: bool,
    },
    /// A queue.
    Queue {
        /// The queue.
        key: QueueKey,
        /// How to treat rows that another session is receiving.
        hint: ReadHint,
    },
    /// A catalog view.
    View {
        /// The view.
        view: &'static View,
        /// The database that the view describes.
        database: DatabaseId,
        /// How to treat rows that another session is changing.
        hint: ReadHint,
    },
    /// A table variable.
    Variable {
        /// Its name.
        name: String,
        /// Rows end with their position.
        with_ids: bool,
    },
    /// VALUES as a table.
    Values(Vec<Vec<Bound>>),
    /// `xml.nodes(expression)`
    Nodes(Box<NodesSource>),
    /// `OPENJSON(..)`
    Json(Box<OpenJson>),
    /// `CHANGETABLE(..)`
    Changes(Box<Changes>),
    /// The rows from the previous step of a recursion.
    Step(StepRows),
    /// The rows of a user-defined function.
    Function(Box<FunctionRows>),
    /// The rows of a built-in function.
    Call(Box<TableCall>),
    /// A derived table or common table expression.
    Derived(Box<Plan>),
    /// The rows of a view whose trigger runs instead of a change; they end with their position.
    Numbered(Box<Source>),
    /// A join.
    Join(Box<Join>),
}

/// The nodes of an xml value, one row each.
#[derive(Debug)]
pub(crate) struct NodesSource {
    /// The value.
    pub(crate) target: Bound,
    /// Which nodes.
    pub(crate) query: Query,
    /// The variables and columns that the expression names.
    pub(crate) externals: Vec<Bound>,
}

/// Two sources joined.
#[derive(Debug)]
pub(crate) struct Join {
    /// The join type.
    pub(crate) kind: JoinKind,
    /// Left side.
    pub(crate) left: Source,
    /// Right side.
    pub(crate) right: Source,
    /// Columns of the left side.
    pub(crate) left_width: usize,
    /// Columns of the right side.
    pub(crate) right_width: usize,
    /// The condition over a row of both.
    pub(crate) on: Option<Predicate>,
    /// The columns that the condition requires to be equal.
    pub(crate) pairs: Vec<EqualColumns>,
}

impl std::fmt::Debug for View {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}", self.schema, self.name)
    }
}

/// A bound source with the columns of its rows.
#[derive(Debug)]
pub(crate) struct BoundSource {
    /// The rows.
    pub(crate) source: Source,
    /// Their columns, hidden ones included.
    pub(crate) columns: Vec<ScopeColumn>,
}
