//! Which of ssbroker's own objects the script of `activator init` installs. Pure.

use crate::cli::setup::with_lock;
use crate::client::{CREATE_TABLES, Part};

/// The line of a configuration by which `--add` knows of `--minimal`.
pub(super) const MINIMAL_NOTE: &str =
    "# Written with --minimal. `ssbroker activator init --add` leaves out the pump too.";

/// Whether this is a script that `init --minimal` has written. Earlier versions left no other sign of that option.
pub(super) fn is_minimal_script(script: &str) -> bool {
    script.contains("-- The database objects for activator.toml.") && !script.contains("[pump_queue]")
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Objects {
    All,
    WithoutWatches,
    /// `--minimal` for jobs.
    JobTables,
    /// `--minimal` for messages that the activator or a worker receives in order.
    OrderedTables,
    /// `--minimal` for a handler that receives by itself, and runs no jobs.
    None,
    /// `--queue` for such a handler: the tables of failed messages, which launching itself does not need.
    ForLaunches,
    /// `--queue` for the other handlers: no pump, but the procedures that see pending messages and shared dialogs.
    ForReceiving {
        runs_jobs: bool,
    },
}

impl Objects {
    pub(super) fn script(self) -> String {
        with_lock(&match self {
            Self::All => Part::script_of(Part::all()),
            Self::WithoutWatches => Part::script_of(Part::all().filter(|part| *part != Part::Watches)),
            Self::JobTables => Part::script_of([
                Part::DeadLetters,
                Part::Unsent,
                Part::JobControl,
                Part::HandledMessages,
                Part::Roles,
            ]),
            Self::OrderedTables => {
                Part::script_of([Part::DeadLetters, Part::Unsent, Part::Retries, Part::Roles])
            }
            Self::ForReceiving { runs_jobs: true } => Part::script_of([
                Part::DeadLetters,
                Part::Sending,
                Part::JobControl,
                Part::HandledMessages,
                Part::Roles,
            ]),
            Self::ForReceiving { runs_jobs: false } => {
                Part::script_of([Part::DeadLetters, Part::Sending, Part::Retries, Part::Roles])
            }
            Self::ForLaunches => Part::script_of([Part::DeadLetters, Part::Unsent, Part::Roles]),
            Self::None => return String::new(),
        })
    }

    /// Whether the script creates the user `ssbroker_pump`, who is in db_owner.
    pub(super) fn has_pump_user(self) -> bool {
        matches!(self, Self::All | Self::WithoutWatches | Self::ForReceiving { .. })
    }

    pub(super) fn is_minimal(self) -> bool {
        matches!(self, Self::JobTables | Self::OrderedTables | Self::None)
    }

    /// What the user does without, unless the database has it already.
    pub(super) fn missing(self) -> Option<String> {
        let more = match self {
            Self::All | Self::WithoutWatches => return None,
            Self::ForLaunches | Self::ForReceiving { .. } => {
                return Some(format!(
                    "The script installs only what the activator needs. For the rest of ssbroker's objects, run {CREATE_TABLES}."
                ));
            }
            Self::JobTables | Self::OrderedTables => "A failed conversation can stay open.",
            Self::None => "It installs none of ssbroker's objects, so there are no dead letters either.",
        };
        Some(format!(
            "--minimal leaves out the pump: no ssbroker.send (which the .NET package calls), delayed messages, \
             schedules or watches.\nA Rust sender must declare its target with Broker::share_dialogs.\n{more}\nTo add the rest later, run {CREATE_TABLES}."
        ))
    }
}
