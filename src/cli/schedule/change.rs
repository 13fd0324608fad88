//! Runs, pauses, resumes and removes a schedule, and sends or removes a delayed message without a name.

use std::fmt;
use std::str::FromStr;

use super::list;
use super::previous::{self, Place, PreviousRun, Subject};
use crate::admin;
use crate::admin::search::FoundMessage;
use crate::cli::exit::CliError;
use crate::client::{Broker, Error, ErrorKind, SqlValue, explain_schedule_error};

/// Each of these statements returns one row, whose `outcome` is NULL if nothing waits there.
const CHANGE: &str = "EXEC [ssbroker_internal].[change_schedule] @P1, @P2, @P3;";
const CHANGE_UNNAMED: &str = "EXEC [ssbroker_internal].[change_unnamed] @P1, @P2, @P3;";
const REMOVE: &str = "SET LOCK_TIMEOUT 5000; DECLARE @found bit; EXEC [ssbroker].[unschedule] @P1, @P2, @found OUTPUT; \
    SELECT CASE WHEN @found = 1 THEN N'changed' END AS outcome;";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Action {
    Run,
    Pause,
    Resume,
    Remove,
}

impl Action {
    pub(in crate::cli) fn word(self) -> &'static str {
        match self {
            Self::Run => "run",
            Self::Pause => "pause",
            Self::Resume => "resume",
            Self::Remove => "remove",
        }
    }
}

/// A delayed message without a name: `sql-12` of `ssbroker.send`, or `lib-12` of the library.
#[derive(Clone, Debug)]
pub(in crate::cli) struct DelayedId {
    pub(super) source: String,
    pub(super) number: i64,
}

impl DelayedId {
    /// Returns `None` unless the message is a delayed one without a name.
    pub(in crate::cli) fn of(message: &FoundMessage) -> Option<Self> {
        let source = match message.source {
            admin::Place::DelayedBySql => "sql",
            admin::Place::DelayedByLibrary => "lib",
            _ => return None,
        };
        Some(Self { source: source.to_owned(), number: message.id? })
    }
}

impl FromStr for DelayedId {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parts = text.split_once('-').filter(|(source, _)| ["sql", "lib"].contains(source));
        let id = parts.and_then(|(source, number)| {
            Some(Self { source: source.to_owned(), number: number.parse().ok()? })
        });
        id.ok_or("an id looks like sql-12 or lib-12")
    }
}

impl fmt::Display for DelayedId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.source, self.number)
    }
}

impl serde::Serialize for DelayedId {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

#[derive(Clone, Debug)]
pub(in crate::cli) enum Target {
    Named { from: String, name: String },
    Delayed(DelayedId),
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Named { from, name } => write!(f, "the schedule \"{name}\" of {from}"),
            Self::Delayed(id) => write!(f, "the delayed message {id}"),
        }
    }
}

/// Returns a sentence that says what has happened.
pub(in crate::cli) async fn apply(
    broker: &Broker,
    target: &Target,
    action: Action,
) -> Result<String, CliError> {
    let (sql, values): (_, [SqlValue; 3]) = match (target, action) {
        (Target::Delayed(_), Action::Pause | Action::Resume) => {
            return Err(CliError::usage("a message without a name cannot be paused or resumed"));
        }
        (Target::Delayed(id), _) => {
            (CHANGE_UNNAMED, [id.source.as_str().into(), id.number.into(), action.word().into()])
        }
        (Target::Named { from, name }, _) => (
            if action == Action::Remove { REMOVE } else { CHANGE },
            [from.into(), name.into(), action.word().into()],
        ),
    };

    // This only adds to the outcome, and a login that may resume a schedule need not be able to list it.
    let is_sent_now = match (target, action) {
        (Target::Named { from, name }, Action::Resume) => {
            list::is_held_back(broker, from, name).await.unwrap_or(false)
        }
        _ => false,
    };

    let rows = broker.execute(sql, &values).await.map_err(explain_schedule_error)?.into_rows();
    let row = rows
        .first()
        .ok_or_else(|| Error::new(ErrorKind::Protocol, "a change of a schedule returned no outcome"))?;

    Ok(match (row.get::<Option<String>>("outcome")?.as_deref(), action) {
        (None, _) => {
            return Err(CliError::failed(format!(
                "{target} does not exist; it may have been sent or removed"
            )));
        }
        (Some("failed"), _) => {
            return Err(CliError::failed(format!("cannot run {target}: {}", row.get::<String>("reason")?)));
        }
        (Some("skipped"), _) => {
            let place = last_run(broker, target).await.map(|run| format!(" That run {run}."));
            format!(
                "Skipped this run of {target}, because its previous run has not finished.{}",
                place.unwrap_or_default()
            )
        }
        (Some("sent"), _) => match last_run(broker, target).await {
            Some(run) if run.place == Place::Rejected => {
                return Err(CliError::failed(format!(
                    "the run of {target} {run}; see `ssbroker schedule list`"
                )));
            }
            Some(run) if run.place == Place::Pending => format!("Sent a run of {target}. It {run}."),
            Some(run) => format!("Ran {target}. The run {run}."),
            None => format!("Ran {target}."),
        },
        (_, Action::Run) => format!("Made {target} due now."),
        (_, Action::Pause) => format!("Paused {target}."),
        (_, Action::Resume) if is_sent_now => {
            format!("Resumed {target}. Its time has passed, so it is sent now.")
        }
        (_, Action::Resume) => format!("Resumed {target}."),
        (_, Action::Remove) => format!("Removed {target}."),
    })
}

async fn last_run(broker: &Broker, target: &Target) -> Option<PreviousRun> {
    let Target::Named { from, name } = target else { return None };
    previous::describe(broker, Subject { from, name, to: None }).await.previous_run
}
