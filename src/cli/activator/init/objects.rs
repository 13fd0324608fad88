//! Which of ssbroker's own objects the script of `activator init` installs. Pure.

use crate::cli::setup::with_lock;
use crate::client::{CREATE_TABLES, JOB_CONTROL_SCRIPT, ROLES_SCRIPT, Table, WATCHES_SCRIPT};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Objects {
    All,
    WithoutWatches,
    /// `--minimal` for jobs.
    JobTables,
    /// `--minimal` for messages that the activator receives in order.
    OrderedTables,
    /// `--minimal` for a handler that receives by itself.
    None,
}

impl Objects {
    pub(super) fn script(self) -> String {
        let of = |tables: &[Table]| tables.iter().map(|table| table.script()).collect::<String>();
        with_lock(&match self {
            Self::All => Table::script_of_all(),
            Self::WithoutWatches => Table::script_of_all().replace(WATCHES_SCRIPT, ""),
            Self::JobTables => {
                of(&[Table::DeadLetters, Table::WorkItems, Table::HandledMessages])
                    + JOB_CONTROL_SCRIPT
                    + ROLES_SCRIPT
            }
            Self::OrderedTables => of(&[Table::DeadLetters, Table::Retries]) + ROLES_SCRIPT,
            Self::None => return String::new(),
        })
    }

    /// What the user does without, unless the database has it already.
    pub(super) fn missing(self) -> Option<String> {
        let more = match self {
            Self::All | Self::WithoutWatches => return None,
            Self::JobTables | Self::OrderedTables => {
                "A reply whose conversation has ended is dropped, and a failed conversation can stay open."
            }
            Self::None => "It installs none of ssbroker's objects, so there are no dead letters either.",
        };
        Some(format!(
            "--minimal leaves out the pump: no ssbroker.send (which the .NET package calls), delayed messages, \
             schedules or watches.\n{more}\nTo add the rest later, run {CREATE_TABLES}."
        ))
    }
}
