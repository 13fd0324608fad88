//! Runs T-SQL: control flow, variables, errors, settings, procedures, and the statements that change engine state.
//!
//! A request is turned into a flat `program`, which `run` executes step by step. Each statement is one function in
//! `statements`, selected by a single dispatch table. A statement does its work on the engine in one operation
//! (`run::operation`), which waits and retries when the engine asks it to. `relational` evaluates expressions and
//! queries in the environment that `run::scope` provides. This module is independent of TDS, and holds no lock across a
//! wait.
//!
//! | module | holds |
//! |---|---|
//! | `program` | flattened batches, cached by text; checks for errors and unsupported constructs |
//! | `session` | session state, settings and cursors; the life cycle of a request |
//! | `run` | the step loop: variables, engine calls and waits, the effects of errors and planned faults |
//! | `statements` | the statements, one file for each kind |
//! | `procedures` | procedure calls, including system procedures |
//! | `names`, `errors` | conversion to the engine's names; the errors the interpreter raises itself |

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
pub(crate) mod tests;
