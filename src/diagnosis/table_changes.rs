//! Checks of the watches.

use super::facts::{Facts, age};
use super::finding::{Sightings, Subject};
use super::fix::{self, Fix, code, prose};
use crate::client::inspect::snapshot::WatchState;
use crate::client::quote;
use crate::printable::shell_command;

/// A failure of a watch is reported after this long, because a locked row causes brief ones.
const FAILING_SECONDS: i64 = 10;
/// A reload is reported for this long.
const RELOADED_SECONDS: i64 = 24 * 3600;
const RELOADS: &str = "The watch then announces a reload and sends all rows.";

pub(super) fn subject(watch: &WatchState) -> Subject {
    let label = format!("watch {}", watch.name);
    Subject { label, queues: watch.queue.into_iter().collect(), ..Subject::service(&watch.service()) }
}

fn refresh(watch: &WatchState, note: &str) -> Fix {
    fix::command(&shell_command("watch refresh", &[&watch.name], "--yes"), note)
}

/// The watches whose table exists.
fn watches<'a>(facts: &Facts<'a>) -> impl Iterator<Item = &'a WatchState> {
    facts.seen.watches.iter().filter(|watch| watch.has_table)
}

pub(super) fn object_missing(facts: &Facts<'_>, found: &mut Sightings) {
    let lists_services = facts.sees_all() && facts.watcher.is_none();
    let has_service =
        |watch: &WatchState| facts.seen.services.iter().any(|service| service.name == watch.service());

    for queue in facts.seen.watch_queues.iter().filter(|queue| queue.watch.is_none()) {
        found.add(
            Subject { label: format!("watch {}", queue.name), queues: vec![queue.id], ..Subject::default() },
            "its queue exists but its definition was deleted, as when a test suite empties all tables",
            "ssbroker_internal.watches has no row for it",
            prose![
                "Run the command that added the watch or its subscriber again, which keeps the queue. ",
                code(shell_command("watch remove", &[&queue.name], "")),
                " removes it instead.",
            ],
        );
    }

    for watch in &facts.seen.watches {
        if !watch.has_table {
            found.add(
                subject(watch),
                format!("its table {}.{} was dropped or renamed", watch.schema, watch.table),
                "OBJECT_ID of the table is NULL",
                fix::command(
                    &shell_command("watch remove", &[&watch.name], ""),
                    "This shows how many unread events --yes deletes. To keep them, add the new table with the same --as.",
                ),
            );
        } else if watch.lacks_service || lists_services && !watch.is_queueless && !has_service(watch) {
            let fix = refresh(watch, RELOADS);
            found.add(
                subject(watch),
                "its service, or that of a subscriber, was dropped",
                "sys.services has no row for it",
                fix,
            );
        }
    }
}

/// A watch that captures nothing at the moment has a finding of its own.
pub(super) fn stale(facts: &Facts<'_>, found: &mut Sightings) {
    for watch in watches(facts) {
        let is_trigger = watch.capture == "trigger";
        let renamed = watch.former_name.as_ref().filter(|_| !is_trigger);
        let is_capturing =
            if is_trigger { watch.is_trigger_disabled == Some(false) } else { !watch.is_tracking_disabled() };
        let (seen, note) = match (&watch.stale_reason, renamed) {
            (Some(reason), _) if is_capturing => (
                format!("a copy may differ from the table, because {reason}"),
                match watch.has_row_security {
                    true => {
                        "First let the watch's user see every row, or add --no-reload to accept the hidden rows."
                    }
                    false => "The watch then sends all rows again.",
                },
            ),
            (_, Some(name)) => {
                (format!("its table {name} was renamed, so its changes wait"), "No change is lost.")
            }
            _ => continue,
        };
        found.add(subject(watch), seen, "ssbroker_internal.watch_problems", refresh(watch, note));
    }
}

pub(super) fn without_queue(facts: &Facts<'_>, found: &mut Sightings) {
    let has_queue =
        |watch: &WatchState| facts.seen.watch_queues.iter().any(|it| it.watch.as_ref() == Some(&watch.name));
    for watch in watches(facts).filter(|watch| watch.is_queueless && !has_queue(watch)) {
        found.add(
            subject(watch),
            "it has neither a queue nor a subscriber, so its events are discarded",
            "ssbroker_internal.watch_queues has no row for it",
            fix::command(
                &shell_command("watch subscribe", &[&watch.name, "SUBSCRIBER"], "--yes"),
                prose![
                    "Or replace --no-queue with --with-queue in the command that ",
                    code(shell_command("watch show", &[&watch.name], "")),
                    " prints.",
                ],
            ),
        );
    }
}

pub(super) fn table_renamed(facts: &Facts<'_>, found: &mut Sightings) {
    for watch in watches(facts).filter(|watch| watch.capture == "trigger") {
        if let Some(name) = &watch.former_name {
            let seen =
                format!("its table is now {}.{}, and its events still say {name}", watch.schema, watch.table);
            found.add(
                subject(watch),
                seen,
                "OBJECT_ID of the stored name is NULL",
                refresh(watch, "This updates the name."),
            );
        }
    }
}

pub(super) fn row_security(facts: &Facts<'_>, found: &mut Sightings) {
    for watch in watches(facts).filter(|watch| watch.has_row_security) {
        found.add(
            subject(watch),
            "row-level security can hide rows from it. A backfill and change tracking miss them, and a trigger cannot \
             check the order of their events",
            "a filter predicate in sys.security_predicates, and no count has shown that the watch sees every row",
            refresh(
                watch,
                &format!(
                    "First let the predicate admit the user ssbroker_watch_{}, unless the rows are meant to be hidden.",
                    watch.name
                ),
            ),
        );
    }
}

pub(super) fn nested_triggers(facts: &Facts<'_>, found: &mut Sightings) {
    for watch in watches(facts).filter(|watch| watch.lacks_nested_triggers && watch.capture == "trigger") {
        found.add(
            subject(watch),
            "the server does not nest triggers, so the watch misses the changes that other triggers make",
            "sys.configurations has nested triggers = 0",
            fix::with_note(
                &fix::sql("EXEC sp_configure 'nested triggers', 1; RECONFIGURE;"),
                "This affects every database of the server. A watch with --capture tracking does not need it.",
            ),
        );
    }
}

pub(super) fn partitioned(facts: &Facts<'_>, found: &mut Sightings) {
    for watch in watches(facts).filter(|watch| watch.is_partitioned) {
        let (seen, advice) = match watch.capture.as_str() {
            "trigger" => (
                "a SWITCH or the TRUNCATE of a partition sends no events",
                prose!["Run ", code(shell_command("watch reload", &[&watch.name], "--yes")), " after each."],
            ),
            _ => (
                "change tracking makes SQL Server reject a SWITCH",
                prose![
                    "Disable change tracking on the table for the SWITCH, and then run ",
                    code(shell_command("watch refresh", &[&watch.name], "--yes")),
                    ".",
                ],
            ),
        };
        found.add(subject(watch), format!("its table is partitioned, and {seen}"), "sys.partitions", advice);
    }
}

pub(super) fn trigger_disabled(facts: &Facts<'_>, found: &mut Sightings) {
    for watch in watches(facts).filter(|watch| watch.capture == "trigger") {
        let (state, evidence) = match watch.is_trigger_disabled {
            Some(false) => continue,
            Some(true) => ("disabled", "sys.triggers.is_disabled = 1"),
            None => ("missing", "sys.triggers has no row for it"),
        };
        let seen = format!("its trigger is {state}, so changes are not captured");
        found.add(subject(watch), seen, evidence, refresh(watch, RELOADS));
    }
}

pub(super) fn columns_changed(facts: &Facts<'_>, found: &mut Sightings) {
    for watch in watches(facts) {
        let changed = watch.changed_column.iter().map(|name| {
            format!("the column {name} was dropped, renamed or altered, so events may show it as null or in its old form")
        });
        let new =
            watch.new_column.iter().map(|name| format!("the new column {name} is missing from the events"));
        let seen = changed.chain(new).collect::<Vec<_>>().join("; ");
        if !seen.is_empty() {
            let fix = refresh(watch, "The watch then sends all rows again with their present columns.");
            found.add(
                subject(watch),
                seen,
                "sys.columns differs from ssbroker_internal.watched_columns",
                fix,
            );
        }
    }
}

pub(super) fn tracking_disabled(facts: &Facts<'_>, found: &mut Sightings) {
    for watch in watches(facts).filter(|watch| watch.is_tracking_disabled()) {
        found.add(
            subject(watch),
            "change tracking is disabled on its table, so changes are not captured",
            "sys.change_tracking_tables has no row for the table",
            refresh(watch, RELOADS),
        );
    }
}

pub(super) fn tracking_expired(facts: &Facts<'_>, found: &mut Sightings) {
    for watch in watches(facts) {
        let seen = match (watch.tracked_version.zip(watch.min_valid_version), watch.reloaded_seconds) {
            (Some((ours, oldest)), _) if ours < oldest => {
                "change tracking has expired, so the pump will send the whole table again".to_owned()
            }
            (_, Some(seconds)) if seconds < RELOADED_SECONDS => format!(
                "change tracking had expired or the table was truncated, so the pump began to send the whole table \
                 again {} ago",
                age(seconds)
            ),
            _ => continue,
        };
        found.add(
            subject(watch),
            seen,
            "the minimum valid version of the table has passed the version of the watch",
            fix::with_note(
                &fix::sql(format!(
                    "ALTER DATABASE {} SET CHANGE_TRACKING (CHANGE_RETENTION = 7 DAYS);",
                    quote(&facts.here.name)
                )),
                "Choose a time that is longer than any outage of the broker. A TRUNCATE needs no fix.",
            ),
        );
    }
}

pub(super) fn failing(facts: &Facts<'_>, found: &mut Sightings) {
    for watch in watches(facts).filter(|watch| !watch.is_tracking_disabled()) {
        let (Some(error), Some(seconds @ FAILING_SECONDS..)) = (&watch.error, watch.failing_seconds) else {
            continue;
        };
        found.add(
            subject(watch),
            format!("the pump has been unable to read its table for {}: {error}", age(seconds)),
            "ssbroker_internal.watches.last_error",
            refresh(watch, "After a lock timeout, finish the open transaction on the table instead."),
        );
    }
}
