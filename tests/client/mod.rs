//! The client library against a server: the emulator, or one named by the environment.

mod connecting;
mod engine;
pub(crate) mod fixtures;
mod jobs;
mod overall;
mod pools;
mod receiving;
mod requests;
mod sending;
mod service;
mod shared_dialogs;
mod workers;

/// The soak tests of `tools/soak`, which run here with small budgets.
#[path = "../../tools/soak/soaks/mod.rs"]
pub(crate) mod soaks;
