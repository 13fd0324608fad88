//! The parts of an installation: one for each script in `sql/`. A new script needs only an entry here.

use std::sync::LazyLock;

use super::script::Contents;
use crate::client::statements::setup_tables::{END_SKIPPING, REQUIRE_OWNER, SKIP_UNLESS_OWNER};

/// The separator of the batches in our scripts.
const GO: &str = "\nGO\n";

/// A script, and the objects that it creates. The variants are in the order in which the scripts run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    DeadLetters,
    Unsent,
    Sending,
    DelayedMessages,
    Pump,
    Send,
    Schedules,
    Watches,
    Waiters,
    Retries,
    WorkItems,
    JobControl,
    HandledMessages,
    Runs,
    Leases,
    Roles,
}

struct Definition {
    part: Part,
    file: &'static str,
    script: &'static str,
    title: &'static str,
}

macro_rules! part {
    ($part:ident, $file:literal, $title:literal) => {
        Definition {
            part: Part::$part,
            file: $file,
            script: include_str!(concat!("../../../sql/", $file)),
            title: $title,
        }
    };
}

/// In the order of the variants. The titles appear in the JSON of `setup upgrade`, so they must not change.
static PARTS: [Definition; 16] = [
    part!(DeadLetters, "05-dead-letters.sql", "the tables of attempts and dead letters"),
    part!(Unsent, "05-unsent.sql", "the table of unsent messages"),
    part!(Sending, "07-sending.sql", "the procedures for pending messages"),
    part!(DelayedMessages, "08-delayed-messages.sql", "the table of delayed messages"),
    part!(Pump, "15-pump.sql", "the pump and ssbroker.send"),
    part!(Send, "16-send.sql", "the pump and ssbroker.send"),
    part!(Schedules, "17-schedules.sql", "the pump and ssbroker.send"),
    part!(Watches, "17-watches.sql", "the objects that all watches share"),
    part!(Waiters, "09-waiters.sql", "the tables of requests"),
    part!(Retries, "10-retries.sql", "the table of retries"),
    part!(WorkItems, "11-work-items.sql", "the table of work items"),
    part!(JobControl, "12-job-control.sql", "the settings and the history of jobs"),
    part!(HandledMessages, "12-handled-messages.sql", "the table of handled messages"),
    part!(Runs, "13-runs.sql", "the table of runs"),
    part!(Leases, "14-leases.sql", "the table of leases"),
    part!(Roles, "18-roles.sql", "the roles"),
];

/// The tables that are younger than their script, each with the version that has added it. An older installation has
/// not lost them.
pub(super) const ADDED_TABLES: &[(&str, i32)] = &[
    ("table ssbroker_internal.subscribers", 2),
    ("table ssbroker_internal.tracking_marker", 2),
    ("table ssbroker_internal.watch_notes", 2),
    ("table ssbroker_internal.close_attempts", 3),
    ("table ssbroker_internal.queueless_watches", 3),
    ("table ssbroker_internal.removed_watches", 3),
    ("table ssbroker_internal.explained_ends", 5),
    ("table ssbroker_internal.foreign_ends", 5),
    ("table ssbroker_internal.separate_dialogs", 5),
    ("table ssbroker_internal.targets", 5),
    ("table ssbroker.dead_jobs", 6),
    ("table ssbroker_internal.rejections", 7),
    ("table ssbroker_internal.unread_errors", 8),
    ("table ssbroker_internal.delivered_dialogs", 9),
    ("table ssbroker_internal.caught_errors", 11),
    ("table ssbroker_internal.handed_slots", 13),
    ("table ssbroker_internal.slot_dialogs", 13),
];

/// The objects that their script creates only where all of these exist. Users may replace the policies with their own.
pub(super) const CONDITIONAL_OBJECTS: &[(&str, &[&str])] = &[
    ("function ssbroker.is_own_attempt", &["column ssbroker.attempts.queue_id"]),
    ("procedure ssbroker.change_lease", JOB_POLICIES),
    ("procedure ssbroker.finish_job", JOB_POLICIES),
];

const JOB_POLICIES: &[&str] = &[
    "policy ssbroker.work_items_by_queue",
    "policy ssbroker.job_queues_by_queue",
    "policy ssbroker.finished_jobs_by_queue",
];

impl Part {
    pub(crate) fn all() -> impl Iterator<Item = Self> {
        PARTS.iter().map(|definition| definition.part)
    }

    /// Its file below `sql/`.
    pub(super) fn file(self) -> &'static str {
        PARTS[self as usize].file
    }

    /// Its text, with batches separated by `GO`.
    pub(crate) fn script(self) -> &'static str {
        PARTS[self as usize].script
    }

    pub(crate) fn title(self) -> &'static str {
        PARTS[self as usize].title
    }

    /// Its text without the batches of another part. `07-sending.sql` repeats `05-unsent.sql`, so that it can run alone.
    pub(super) fn own_script(self) -> &'static str {
        static SENDING: LazyLock<String> = LazyLock::new(|| {
            let repeated = Vec::from_iter(Part::Unsent.script().split(GO));
            Vec::from_iter(Part::Sending.script().split(GO).filter(|batch| !repeated.contains(batch)))
                .join(GO)
        });
        if self == Self::Sending { SENDING.as_str() } else { self.script() }
    }

    pub(super) fn contents(self) -> &'static Contents {
        static CONTENTS: LazyLock<Vec<Contents>> =
            LazyLock::new(|| Part::all().map(|part| Contents::read(part.own_script())).collect());
        &CONTENTS[self as usize]
    }

    /// All parts without which this one cannot be installed.
    pub(super) fn needs(self) -> &'static [Self] {
        match self {
            Self::Sending => &[Self::Unsent],
            Self::Pump => &[Self::Unsent, Self::Sending, Self::DelayedMessages],
            Self::Send | Self::Watches => &[Self::Unsent, Self::Sending, Self::DelayedMessages, Self::Pump],
            Self::Schedules => &[Self::Unsent, Self::Sending, Self::DelayedMessages, Self::Pump, Self::Send],
            Self::JobControl => &[Self::WorkItems],
            _ => &[],
        }
    }

    /// The parts that an upgrade adds to this one, because they belong to the same feature.
    pub(super) fn extensions(self) -> &'static [Self] {
        match self {
            Self::DeadLetters => &[Self::Unsent],
            Self::Pump => &[Self::Send, Self::Schedules, Self::Roles],
            Self::WorkItems => &[Self::JobControl],
            _ => &[],
        }
    }

    /// Whether it has only tables. Every other part has a procedure that states its version, and needs db_owner.
    pub(super) fn has_only_tables(self) -> bool {
        self.contents().tables().count() == self.contents().objects.len()
    }

    /// These parts and those that they need, in order and without repetitions.
    pub(super) fn with_needs(parts: impl IntoIterator<Item = Self>) -> Vec<Self> {
        let parts = Vec::from_iter(parts);
        Self::all().filter(|part| parts.iter().any(|it| it == part || it.needs().contains(part))).collect()
    }

    /// The script that creates or upgrades these parts in any database. It does nothing for a user outside db_owner.
    pub(crate) fn script_of(parts: impl IntoIterator<Item = Self>) -> String {
        let mut parts = Self::with_needs(parts);
        if parts.contains(&Self::Sending) {
            // Its script has that table too.
            parts.retain(|part| *part != Self::Unsent);
        }

        let mut script = REQUIRE_OWNER.to_owned();
        for part in parts {
            script.push_str(part.script());
            if part.script().contains(END_SKIPPING) {
                script.push_str(SKIP_UNLESS_OWNER);
            }
        }
        format!("{script}{END_SKIPPING}\nGO\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_part_is_at_its_place_and_after_those_that_it_needs() {
        for (place, part) in Part::all().enumerate() {
            assert_eq!(part as usize, place);
            assert!(part.needs().iter().all(|needed| *needed < part), "{part:?}");
        }
    }

    #[test]
    fn the_script_for_sending_repeats_that_of_the_unsent_messages_but_does_not_own_their_table() {
        let (_header, batches) = Part::Unsent.script().split_once(GO).unwrap();
        let batches = batches.strip_suffix("SET LOCK_TIMEOUT -1;\nGO\n").unwrap();
        assert!(Part::Sending.script().contains(batches));

        assert_eq!(Vec::from_iter(Part::Unsent.contents().tables()), ["table ssbroker.unsent"]);
        assert_eq!(Vec::from_iter(Part::Sending.contents().tables()), ["table ssbroker.sent_messages"]);
    }
}
