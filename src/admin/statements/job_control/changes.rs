//! The statements that run jobs now, and that move them to the dead letters.

use super::super::CHANGE_LOCK_TIMEOUT;
use super::is_user_message;
use crate::client::statements::Statement;
use crate::client::statements::failures::CANCELLED;
use crate::client::statements::jobs::{FORGET_JOB_IDS, KEEP_JOB_ID, last_types, waits_for_conversation};
use crate::client::statements::template::template;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JobChange {
    /// Makes a job due, unless it is running.
    Run,
    /// Makes it a dead letter with the cause `cancelled`, even if it is running. That deletes its row, so its lease can
    /// be neither renewed nor completed.
    Cancel,
    /// Makes it an ordinary dead letter, unless it is running.
    DeadLetter,
}

impl JobChange {
    /// The cause of the dead letter, and the start of its reason.
    pub(crate) fn cause_and_reason(self) -> (&'static str, &'static str) {
        match self {
            Self::Cancel => ("cancelled", CANCELLED),
            Self::Run | Self::DeadLetter => ("refused", "an operator has moved it to the dead letters"),
        }
    }
}

/// What a change has done to one job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JobOutcome {
    Changed,
    /// It was changed although it had a lease, so its handler may have finished.
    Stopped,
    /// It is running, and was left alone.
    Running,
    /// It is no user message, and was left alone.
    SystemMessage,
    /// Another session has locked it.
    Locked,
    Gone,
}

impl JobOutcome {
    pub(crate) fn from_number(number: u8) -> Self {
        let known = [Self::Changed, Self::Stopped, Self::Running, Self::SystemMessage, Self::Locked];
        known.get(usize::from(number)).copied().unwrap_or(Self::Gone)
    }
}

/// Returns one row, whose `outcomes` has one byte for each id.
pub(crate) fn change_jobs(ids: &[i64], change: JobChange) -> Statement<'static> {
    let step = match change {
        JobChange::Run => template!("sql/make_due.sql"),
        JobChange::Cancel | JobChange::DeadLetter => {
            template!("sql/move_to_dead_letters.sql", keep_job_id = KEEP_JOB_ID)
        }
    };
    let text = template!("sql/change_jobs.sql", forget_job_ids = FORGET_JOB_IDS, added = "@count")
        .fill(&[("is_user_message", &is_user_message()), ("change", step.text())]);
    let (cause, reason) = change.cause_and_reason();
    Statement::new(text)
        .with_lock_timeout(CHANGE_LOCK_TIMEOUT)
        .bind_ids(ids)
        .bind_int("@stops_running", i32::from(change == JobChange::Cancel))
        .bind_value("@cause", "nvarchar(32)", Some(cause))
        .bind_value("@reason", "nvarchar(100)", Some(reason))
}

/// The `id` of each end of a conversation that need not wait any longer.
pub(crate) fn waiting_ends(queue: &str) -> Statement<'static> {
    Statement::look(
        template!("sql/waiting_ends.sql")
            .fill(&[("last_types", &last_types()), ("waits_for_conversation", &waits_for_conversation("w"))]),
    )
    .bind_queue_name(queue)
}
