//! The indexes of ssbroker's tables, and the check that none is missing or disabled.
//!
//! Many statements name an index or demand a seek. Without that index, SQL Server rejects the whole request.

use super::facts::Facts;
use super::finding::Sightings;
use super::fix;
use crate::client::inspect::Snapshot;
use crate::client::quote;
use Kind::{Clustered, NonclusteredKey, Plain, PrimaryKey, Unique};

#[derive(Clone, Copy)]
enum Kind {
    PrimaryKey,
    /// A primary key beside another clustered index.
    NonclusteredKey,
    Unique,
    Clustered,
    Plain,
}

/// The table, name, kind and columns of each index. A table's clustered index comes first, because the others cannot be
/// built while it is disabled. `tests/pump/repairs.rs` compares this list with the scripts.
const INDEXES: &[(&str, &str, Kind, &str)] = &[
    ("ssbroker.attempts", "pk_attempts", PrimaryKey, "(conversation_handle, message_sequence_number)"),
    ("ssbroker.attempts", "ix_attempts_last_attempt", Plain, "(last_attempt)"),
    ("ssbroker.dead_letters", "pk_dead_letters", PrimaryKey, "(id)"),
    ("ssbroker.dead_letters", "ix_dead_letters_parked", Plain, "(parked)"),
    ("ssbroker.dead_letters", "ix_dead_letters_cause", Plain, "(cause, queue_name, parked)"),
    ("ssbroker.unsent", "pk_unsent", PrimaryKey, "(id)"),
    ("ssbroker.unsent", "ix_unsent_noted", Plain, "(noted)"),
    ("ssbroker.unsent", "ix_unsent_conversation", Plain, "(conversation_handle)"),
    ("ssbroker.sent_messages", "pk_sent_messages", PrimaryKey, "(message_id)"),
    ("ssbroker.sent_messages", "ix_sent_messages_sent", Plain, "(sent)"),
    ("ssbroker.delayed_messages", "pk_delayed_messages", PrimaryKey, "(id)"),
    ("ssbroker.delayed_messages", "uq_delayed_messages_due", Unique, "(due, id)"),
    ("ssbroker.delayed_messages", "ix_delayed_messages_slot", Plain, "(slot, due, id)"),
    ("ssbroker.waiters", "pk_waiters", PrimaryKey, "(conversation_handle)"),
    ("ssbroker.waiters", "ix_waiters_requester", Plain, "(requester, created)"),
    ("ssbroker.waiters", "ix_waiters_deadline", Plain, "(deadline)"),
    (
        "ssbroker.waiter_messages",
        "pk_waiter_messages",
        PrimaryKey,
        "(conversation_handle, message_sequence_number)",
    ),
    ("ssbroker.retries", "ix_retries_due", Clustered, "(queue_name, due, id)"),
    ("ssbroker.retries", "pk_retries", NonclusteredKey, "(id)"),
    ("ssbroker.retries", "ix_retries_message", Plain, "(conversation_handle, message_sequence_number)"),
    ("ssbroker.work_items", "ix_work_items_queue", Clustered, "(queue_name, id)"),
    ("ssbroker.work_items", "pk_work_items", NonclusteredKey, "(id)"),
    ("ssbroker.work_items", "ix_work_items_group", Plain, "(conversation_group_id, id)"),
    ("ssbroker.work_items", "ix_work_items_conversation", Plain, "(conversation_handle)"),
    (
        "ssbroker.work_items",
        "ix_work_items_due",
        Plain,
        "(queue_name, due) INCLUDE (lease, leased_until, lost_leases)",
    ),
    ("ssbroker.handled_messages", "pk_handled_messages", PrimaryKey, "(queue_name, message_id)"),
    ("ssbroker.handled_messages", "ix_handled_messages_handled", Plain, "(queue_name, handled)"),
    ("ssbroker.job_queues", "pk_job_queues", PrimaryKey, "(queue_name)"),
    ("ssbroker.finished_jobs", "ix_finished_jobs_queue", Clustered, "(queue_name, finished, id)"),
    ("ssbroker.finished_jobs", "ix_finished_jobs_id", Plain, "(id)"),
    ("ssbroker.dead_jobs", "ix_dead_jobs_checked", Clustered, "(queue_name, checked)"),
    ("ssbroker.dead_jobs", "ix_dead_jobs_id", Plain, "(id)"),
    ("ssbroker.runs", "pk_runs", PrimaryKey, "(launch_id)"),
    ("ssbroker.runs", "ix_runs_ended", Plain, "(ended)"),
    ("ssbroker.runs", "ix_runs_app", Plain, "(app, ended)"),
    ("ssbroker.leases", "pk_leases", PrimaryKey, "(name)"),
    ("ssbroker_internal.outgoing", "pk_outgoing", PrimaryKey, "(number)"),
    ("ssbroker_internal.outgoing", "ix_outgoing_hold", Plain, "(hold_id, number) INCLUDE (route, lane)"),
    ("ssbroker_internal.scheduled", "pk_scheduled", PrimaryKey, "(due, number)"),
    ("ssbroker_internal.dialogs", "pk_dialogs", PrimaryKey, "(route, lane, conversation_handle)"),
    ("ssbroker_internal.dialogs", "uq_dialogs_conversation", Unique, "(conversation_handle)"),
    ("ssbroker_internal.close_attempts", "pk_close_attempts", PrimaryKey, "(conversation_handle)"),
    ("ssbroker_internal.separate_dialogs", "pk_separate_dialogs", PrimaryKey, "(conversation_handle)"),
    ("ssbroker_internal.separate_dialogs", "ix_separate_dialogs_check", Plain, "(check_at)"),
    ("ssbroker_internal.separate_dialogs", "ix_separate_dialogs_awaited", Plain, "(is_awaited, route, lane)"),
    ("ssbroker_internal.foreign_ends", "pk_foreign_ends", PrimaryKey, "(to_service_name, id)"),
    ("ssbroker_internal.handed_slots", "pk_handed_slots", PrimaryKey, "(slot, route)"),
    ("ssbroker_internal.slot_dialogs", "pk_slot_dialogs", PrimaryKey, "(route, lane, conversation_handle)"),
    ("ssbroker_internal.explained_ends", "pk_explained_ends", PrimaryKey, "(conversation_handle)"),
    ("ssbroker_internal.rejections", "pk_rejections", PrimaryKey, "(noted, conversation_handle)"),
    ("ssbroker_internal.rejections", "ix_rejections_conversation", Plain, "(conversation_handle)"),
    ("ssbroker_internal.unread_errors", "pk_unread_errors", PrimaryKey, "(conversation_handle)"),
    ("ssbroker_internal.unread_errors", "ix_unread_errors_check", Plain, "(check_at)"),
    ("ssbroker_internal.delivered_dialogs", "pk_delivered_dialogs", PrimaryKey, "(conversation_handle)"),
    ("ssbroker_internal.delivered_dialogs", "ix_delivered_dialogs_noted", Plain, "(noted)"),
    ("ssbroker_internal.caught_errors", "pk_caught_errors", PrimaryKey, "(id)"),
    ("ssbroker_internal.targets", "pk_targets", PrimaryKey, "(service_name)"),
    ("ssbroker_internal.held_lanes", "pk_held_lanes", PrimaryKey, "(route, lane)"),
    ("ssbroker_internal.subscribers", "pk_subscribers", PrimaryKey, "(queue_name)"),
    ("ssbroker_internal.queueless_watches", "pk_queueless_watches", PrimaryKey, "(name)"),
    ("ssbroker_internal.schedules", "pk_schedules", PrimaryKey, "(name_hash)"),
    ("ssbroker_internal.schedules", "ix_schedules_attempt", Plain, "(is_paused, attempt_at)"),
    ("ssbroker_internal.schedules", "ix_schedules_cron", Plain, "(cron)"),
    ("ssbroker_internal.schedules", "ix_schedules_slot", Plain, "(slot)"),
    ("ssbroker_internal.watches", "pk_watches", PrimaryKey, "(name)"),
    ("ssbroker_internal.watched_columns", "pk_watched_columns", PrimaryKey, "(watch_name, column_name)"),
    ("ssbroker_internal.removed_watches", "pk_removed_watches", PrimaryKey, "(name)"),
    ("ssbroker_internal.watch_notes", "pk_watch_notes", PrimaryKey, "(watch_name, id)"),
    ("ssbroker_internal.tracking_marker", "pk_tracking_marker", PrimaryKey, "(id)"),
];

/// The indexes that a schema version has added to an older table, which works without them.
const ADDED_IN: [(&str, i32); 5] = [
    ("ix_dead_letters_cause", 6),
    ("ix_unsent_conversation", 7),
    ("ix_rejections_conversation", 9),
    ("ix_delayed_messages_slot", 14),
    ("ix_schedules_slot", 14),
];

/// Those of them whose column an older table lacks too.
const ON_ADDED_COLUMNS: [&str; 2] = ["ix_delayed_messages_slot", "ix_schedules_slot"];

/// Beside those of the pump, the tables in which delivery demands a seek. Without an index, the others are only slower.
const SOUGHT: [&str; 4] =
    ["ssbroker.work_items", "ssbroker.retries", "ssbroker.job_queues", "ssbroker.finished_jobs"];

/// An index that is missing or disabled.
pub(crate) struct DamagedIndex {
    name: &'static str,
    description: String,
    can_stop_delivery: bool,
    /// The statement that creates or rebuilds it.
    pub(crate) repair: String,
    /// Whether an upgrade leaves it to the script of its table, which may have to add its column first.
    pub(crate) is_left_to_script: bool,
}

/// The damaged indexes of the tables that exist and that the login can see, in the order in which to repair them.
pub(crate) fn damaged_indexes(seen: &Snapshot) -> Vec<DamagedIndex> {
    let mut damaged = Vec::new();
    for &(table, name, kind, columns) in INDEXES {
        let present: Vec<_> = seen.indexes.iter().filter(|it| it.table == table).collect();
        // A table has only one primary key and one clustered index, so these count under any name.
        let found = present.iter().find(|it| match kind {
            PrimaryKey | NonclusteredKey => it.is_primary_key,
            Clustered => it.is_clustered(),
            Unique | Plain => it.name == name,
        });
        let is_sought = table.starts_with("ssbroker_internal.") || SOUGHT.contains(&table);
        match found {
            Some(it) if it.is_disabled => damaged.push(DamagedIndex {
                name,
                description: format!("the index {} of {table} is disabled", it.name),
                // A disabled clustered index makes its table unreadable.
                can_stop_delivery: is_sought || it.is_clustered(),
                repair: format!("ALTER INDEX {} ON {table} REBUILD;", quote(&it.name)),
                is_left_to_script: false,
            }),
            None if !present.is_empty() => damaged.push(DamagedIndex {
                name,
                description: format!("the index {name} of {table} is missing"),
                can_stop_delivery: is_sought && !ON_ADDED_COLUMNS.contains(&name),
                repair: create(table, name, kind, columns),
                is_left_to_script: ON_ADDED_COLUMNS.contains(&name),
            }),
            _ => {}
        }
    }
    damaged
}

fn create(table: &str, name: &str, kind: Kind, columns: &str) -> String {
    let constraint = |words: &str| format!("ALTER TABLE {table} ADD CONSTRAINT [{name}] {words} {columns};");
    match kind {
        PrimaryKey => constraint("PRIMARY KEY"),
        NonclusteredKey => constraint("PRIMARY KEY NONCLUSTERED"),
        Unique => constraint("UNIQUE"),
        Clustered => format!("CREATE CLUSTERED INDEX [{name}] ON {table} {columns};"),
        Plain => format!("CREATE INDEX [{name}] ON {table} {columns};"),
    }
}

pub(super) fn unusable(facts: &Facts<'_>, found: &mut Sightings) {
    let version = facts.seen.installed.iter().map(|it| it.version).max().unwrap_or(0);
    let is_expected =
        |it: &DamagedIndex| ADDED_IN.iter().all(|&(name, since)| name != it.name || version >= since);
    for it in damaged_indexes(facts.seen).into_iter().filter(is_expected) {
        let effect = match it.can_stop_delivery {
            true => "the statements that need it fail, which can stop jobs, retries or the pump",
            false if facts.watcher.is_some() => continue,
            false => "its statements scan the table and wait for each other",
        };
        found.add(
            facts.database(),
            format!("{}, so {effect}", it.description),
            "sys.indexes",
            fix::with_note(
                &facts.sql(&it.repair),
                fix::with_commands("Or run `ssbroker setup upgrade --yes`, which repairs all indexes."),
            ),
        );
    }
}
