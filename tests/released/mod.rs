//! What users of the first version have keeps working: programs, files, tables and commands of commit ab172c2.
//!
//! `api` uses every public item of that version, the other files are programs as its documentation taught to write them.
//! `written` holds what its program and its library wrote. None of it is changed to suit a later version.
//!
//! `leases_and_snapshots` (2d4904c), `pump_and_watches` (b631b5d9), `subscribers_and_console` (002fba74),
//! `jobs_and_servers` (0021b412), `schedules_and_history` (21f36eab), `separate_dialogs` (5ee63795), `recorded_targets`
//! (d29c1d16), `stored_rejections` (ad0acdc6), `unread_errors` (17e6fa89) and `kept_errors` (b841e8c2) add the same checks for
//! later releases. They share the code in `release`. `upgrades` and `installers` start from the objects of each release.

#![allow(deprecated, reason = "released programs use the older forms")]

mod api;
#[cfg(unix)]
mod command_line;
mod deciding;
mod embedding;
mod installers;
mod jobs_and_servers;
mod kept_errors;
mod leases_and_snapshots;
mod pump_and_watches;
mod recorded_targets;
mod release;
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
