//! The fixtures that the releases share.
//!
//! `release` finds a release's recordings, and `checks` runs today's code on them. `configuration`, `database` and
//! `state_folder` load or restore each kind of recording, and `waiting` fills a database with messages.

pub(super) mod checks;
pub(super) mod configuration;
pub(super) mod database;
mod release;
#[cfg(unix)]
pub(super) mod state_folder;
mod waiting;

pub(super) use release::{OBJECTS, Release, Restored};
