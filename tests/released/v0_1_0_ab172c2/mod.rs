//! The stored data of version 0.1.0, commit ab172c2, still opens. It is the first release.
//! `written` holds what its program and its library wrote.

mod configuration;
#[cfg(unix)]
mod state_folder;
mod tables;

pub(super) use tables::SCRIPTS;
