//! The parser: turns tokens into a syntax tree, with one file per family of statements.
//!
//! Recursive descent with one token of lookahead nearly everywhere. Statement boundaries come from the
//! reserved words: a semicolon is optional, and no reserved word is ever taken as an alias.
//!
//! | module | parses |
//! |---|---|
//! | `entry` | whole batches, parameter declarations |
//! | `stream` | the token stream: lookahead, consuming and rejecting tokens |
//! | `names` | identifiers, object names, data types |
//! | `expressions`, `primaries`, `functions` | values and conditions |
//! | `query`, `grouping`, `tables`, `pivot`, `for_clause`, `hints` | SELECT |
//! | `dml`, `merge` | INSERT, UPDATE, DELETE, MERGE |
//! | `statements` | which statement starts here, and where it ends |
//! | `control_flow`, `messages`, `variables`, `set_options`, `execute`, `transactions`, `cursors` | procedural code |
//! | `broker`, `broker_ddl`, `queues` | Service Broker |
//! | `definitions` | which CREATE, ALTER or DROP it is |
//! | `table_definition`, `alter_table`, `indexes`, `procedure`, `user_function`, `sequence`, `trigger`, `view`, `database` | definitions |
//! | `endpoints` | endpoints for other instances |
//! | `security`, `master_key`, `certificates` | principals, permissions, keys of a database |
//! | `unsupported` | what is recognised by name only |

mod alter_table;
mod broker;
mod broker_ddl;
mod certificates;
mod change_tracking;
mod control_flow;
mod cursors;
mod database;
mod definitions;
mod dml;
mod endpoints;
mod entry;
mod execute;
mod expressions;
mod for_clause;
mod functions;
mod grouping;
mod hints;
mod indexes;
mod master_key;
mod merge;
mod messages;
mod names;
mod pivot;
mod primaries;
mod procedure;
mod query;
mod queues;
mod security;
mod security_policy;
mod sequence;
mod set_options;
mod statements;
mod stream;
mod symmetric_keys;
mod table_definition;
mod tables;
mod transactions;
mod trigger;
mod types;
mod unsupported;
mod user_function;
mod variables;
mod view;

#[cfg(test)]
mod tests;

pub(crate) use entry::{ParseOptions, parse_batch, parse_parameter_declarations};
