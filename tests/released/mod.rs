//! What users of the first version have keeps working: programs, files, tables and commands of commit ab172c2.
//!
//! `api` uses every public item of that version, the other files are programs as its documentation taught to write them.
//! `written` holds what its program and its library wrote. None of it is changed to suit a later version.
//!
//! `releases` has the table of the later releases. Each has a folder with its new items, its recordings and the tests of its
//! stored data. `options` checks the command line of them all.

#![allow(deprecated, reason = "released programs use the older forms")]

mod api;
mod checks;
#[cfg(unix)]
mod command_line;
mod deciding;
mod embedding;
mod finishing_procedures;
mod installers;
mod jobs_and_servers;
mod kept_errors;
mod launched_workers;
mod leases_and_snapshots;
mod options;
mod pump_and_watches;
mod recorded_targets;
mod release;
mod releases;
mod samples;
mod schedules_and_history;
mod separate_dialogs;
mod shop;
#[cfg(unix)]
mod state_folder;
mod stored_rejections;
mod subscribers_and_console;
mod tables;
mod unread_errors;
mod upgrades;
