//! The program as a user runs it: demo, emulator, activator. Tests that need a shell or signals run only on Unix.

mod activator_check;
mod activator_convert;
#[cfg(unix)]
mod activator_exit_codes;
mod activator_live;
#[cfg(unix)]
mod activator_run;
mod activator_service;
mod at_server;
mod bench;
mod body_text;
mod bulk;
mod collations;
mod connection_strings;
mod console;
#[cfg(unix)]
mod demo;
mod deployments;
mod diagnosis_page;
mod doctor;
mod emulator;
mod emulator_control;
#[cfg(unix)]
mod examples;
mod find;
mod incomplete_answers;
mod init;
mod init_again;
mod init_logins;
mod init_owners;
mod init_removal;
mod inspect;
mod job_ids;
mod jobs;
mod lost_servers;
mod manual;
mod messages;
pub(crate) mod missing_procedures;
mod mistakes;
mod queues;
#[cfg(unix)]
mod readers;
pub(crate) mod scripts;
mod selecting;
mod send_lines;
mod setup;
mod setup_waits;
mod short_names;
mod stored;
mod teams;
mod terminal_text;
mod text_files;
pub(crate) mod verify;
