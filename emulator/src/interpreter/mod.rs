//! Runs T-SQL: control of flow, variables, errors, settings, procedures, and the statements that change the
//! engine.
//!
//! A request becomes a flat `program`, which `run` goes through step by step. Each statement is one function in
//! `statements`, found by one table. What a statement does to the engine it does in one operation (`run::operation`),
//! which waits and runs again when the engine says so. Expressions and queries are evaluated by `relational` in the
//! environment of `run::scope`. This module is independent of TDS, and holds no lock across a wait.
//!
//! | module | holds |
//! |---|---|
//! | `program` | batches laid out flat and kept by their text; what is wrong or not supported in them |
//! | `session` | what a session keeps: state, settings, cursors; its requests from beginning to end |
//! | `run` | the loop over the steps: variables, engine calls and waits, what errors and planned faults do |
//! | `statements` | the statements, one file for each kind |
//! | `procedures` | calls of procedures, those of the server among them |
//! | `names`, `errors` | names as the engine takes them; the errors the interpreter raises itself |

mod errors;
mod names;
mod procedures;
mod program;
mod run;
mod session;
mod statements;

pub(crate) use program::shared::Programs;
pub(crate) use run::execution::Execution;
pub(crate) use session::state::SessionState;
pub(crate) use statements::{database_context, database_name};

#[cfg(test)]
mod tests;
