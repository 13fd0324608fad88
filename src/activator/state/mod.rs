//! The state that outlives the daemon: the files of the state folder, and the table of runs.
//!
//! This module only stores data, and makes no decisions.

pub(crate) mod history;
pub mod journal;
pub(crate) mod journal_writer;
pub(crate) mod pauses;
pub(crate) mod run_table;
pub(crate) mod state_file;
