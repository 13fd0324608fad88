//! The names and scripts of the objects that messages are pushed between.

/// Creates the benchmark's objects, replacing any left by an interrupted run.
pub(super) const MAKE: &str = include_str!("make.sql");
/// Drops the benchmark's objects.
pub(super) const REMOVE: &str = include_str!("remove.sql");

pub(super) const FROM: &str = "ssbroker_bench/source";
pub(super) const TO: &str = "ssbroker_bench/target";
pub(super) const TARGET_QUEUE: &str = "dbo.ssbroker_bench_target";
/// The names of the contract and its message type.
pub(super) const CONTRACT: &str = "ssbroker_bench/contract";
pub(super) const MESSAGE: &str = "ssbroker_bench/message";
