//! Copies of the Rust blocks, with a file for each page and a module for each block.

pub(super) mod failures;
pub(super) mod launching;
pub(super) mod logins;
pub(super) mod migration;
pub(super) mod other_database;
pub(super) mod readme;
pub(super) mod sending;
pub(super) mod worker_options;
pub(super) mod workers;
