//! Queries: binds SELECT into plans, and runs the plans over rows.
//!
//! | module | contents |
//! |---|---|
//! | `common_tables` | the common table expressions in scope |
//! | `from`, `hints`, `named_queries`, `target` | binding of FROM |
//! | `forced_seeks` | whether the indexes can serve INDEX and FORCESEEK |
//! | `cursor` | rows through which a cursor changes a table |
//! | `select` | binding of one SELECT |
//! | `order` | binding of ORDER BY |
//! | `plan` | binding of query expressions, and the structure of plans |
//! | `access` | which index a condition can use |
//! | `source`, `rows`, `broker_rows`, `join`, `hashed` | the rows of FROM |
//! | `first_rows` | TOP with ORDER BY, without reading the whole table |
//! | `shortcuts` | further uses of indexes, for readers that cannot wait for a row |
//! | `group` | grouping |
//! | `window`, `other_rows`, `percentile` | window functions |
//! | `run` | running plans |
//! | `subquery` | queries inside expressions |
//! | `statement` | SELECT as a statement |
//! | `projection` | a select list over rows found elsewhere: RECEIVE, OUTPUT |
//! | `queue` | queues as tables |
//! | `recursion` | recursive common table expressions |
//! | `pivot` | PIVOT and UNPIVOT |
//! | `open_json`, `change_table`, `table_call` | OPENJSON, CHANGETABLE, STRING_SPLIT and the like |
//! | `watched` | queries that are watched for changes |
//! | `written` | FOR XML and FOR JSON |

mod access;
pub(super) mod aggregate;
mod broker_rows;
mod change_table;
mod common_tables;
mod cursor;
mod first_rows;
mod forced_seeks;
mod from;
mod group;
mod hashed;
mod hints;
mod join;
mod named_queries;
mod open_json;
mod order;
pub(super) mod other_rows;
pub(super) mod percentile;
mod pivot;
mod plan;
mod projection;
mod queue;
mod recursion;
mod rows;
mod run;
mod select;
mod shortcuts;
mod source;
mod source_columns;
mod statement;
mod subquery;
mod table_call;
mod target;
pub(super) mod view;
mod watched;
pub(super) mod window;
mod written;

pub(crate) use common_tables::CommonTables;
pub(crate) use cursor::{JoinedTables, TableRowsShown, changeable_rows};
pub(crate) use forced_seeks::ForcedSeeks;
pub(crate) use from::FromBinder;
pub(crate) use hints::table_lock;
pub(crate) use order::{SortKey, bind_sort_keys, order_of};
pub(crate) use plan::{Plan, bind_query, refuse_for};
pub(crate) use projection::{Picked, Projection};
pub(crate) use queue::{KnownNames, queue_columns, queue_row};
pub(crate) use rows::{rows_of, scan};
pub(crate) use source::{BoundSource, Source};
pub(crate) use statement::{QueryOutcome, check_query, query};
pub(crate) use subquery::{Subquery, bind_exists, bind_scalar_subquery, bind_subquery};
pub(crate) use target::{Target, TargetMatch, TargetRows};
pub(crate) use watched::watched_query;
