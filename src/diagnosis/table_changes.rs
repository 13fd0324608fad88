//! Checks of the watches, and of the pump that sends for them and for `ssbroker.send`.

use super::facts::{Facts, age};
use super::finding::{Sightings, Subject};
use super::fix;
use crate::client::counted;
use crate::client::inspect::snapshot::WatchState;
use crate::client::quote;
use crate::printable::shell_word;

/// The pump is late when a message has waited this long.
const LATE_SECONDS: i64 = 60;
/// A failure of a watch is reported after this long, because a locked row causes brief ones.
const FAILING_SECONDS: i64 = 10;
/// A reload is reported for this long.
const RELOADED_SECONDS: i64 = 24 * 3600;
const MISSED_CHANGES: &str = "This also sends all rows again. Deletes in the meantime cannot be recovered.";

pub(super) fn subject(watch: &WatchState) -> Subject {
    let label = format!("watch {}", watch.name);
    Subject { label, queues: watch.queue.into_iter().collect(), services: vec![watch.service()] }
}

fn refresh(watch: &WatchState, options: &str, note: &str) -> String {
    fix::command(&format!("ssbroker watch refresh {}{options} --yes", shell_word(&watch.name)), note)
}

/// The watches whose table exists.
fn watches<'a>(facts: &Facts<'a>) -> impl Iterator<Item = &'a WatchState> {
    facts.seen.watches.iter().filter(|watch| watch.has_table)
}

pub(super) fn pump_stopped(facts: &Facts<'_>, found: &mut Sightings) {
    let (Some(queue), Some(pump)) = (facts.seen.pump_queue(), facts.seen.pumps.first()) else { return };
    let is_polling = |watch: &WatchState| watch.tracked_version.is_some() || watch.backfilled.is_some();
    let has_work =
        pump.has_delayed || !facts.seen.outgoing.is_empty() || facts.seen.watches.iter().any(is_polling);
    // Only db_owner sees the timer's conversation for certain.
    let is_forgotten = facts.seen.server.is_owner && !pump.has_timer && queue.depth.unwrap_or(0) == 0;
    let (evidence, fix) = if !queue.is_activation_enabled {
        ("sys.service_queues.is_activation_enabled = 0", facts.alter_queue(queue, "ACTIVATION (STATUS = ON)"))
    } else if has_work && is_forgotten && facts.here.is_broker_enabled {
        ("the pump has work but no timer, as after NEW_BROKER", facts.sql("EXEC ssbroker.wake_pump;"))
    } else {
        return;
    };
    let seen =
        "the pump is not running, so table changes and the keyed or delayed messages of ssbroker.send wait";
    found.add(facts.database(), seen, evidence, fix);
}

pub(super) fn pump_late(facts: &Facts<'_>, found: &mut Sightings) {
    for waiting in facts.seen.outgoing.iter().filter(|waiting| waiting.seconds >= LATE_SECONDS) {
        let watch = facts.seen.watches.iter().find(|watch| watch.service() == waiting.service);
        let reason = waiting.reason.as_ref().map(|reason| format!("; its last attempt failed: {reason}"));
        found.add(
            watch.map_or_else(|| Subject::service(&waiting.service), subject),
            format!(
                "the pump has yet to send {}, the oldest for {}{}",
                counted(waiting.count, "message"),
                age(waiting.seconds),
                reason.unwrap_or_default()
            ),
            "the first 100000 committed rows of ssbroker_internal.outgoing",
            "Fix the findings about the broker, the pump and the target's queue first; the pump then continues by \
             itself. If there are none, check the server's error log for messages from ssbroker_internal.pump.",
        );
    }
}

pub(super) fn object_missing(facts: &Facts<'_>, found: &mut Sightings) {
    for watch in &facts.seen.watches {
        if !watch.has_table {
            found.add(
                subject(watch),
                format!("its table {}.{} was dropped or renamed", watch.schema, watch.table),
                "OBJECT_ID of the table is NULL",
                fix::command(
                    &format!("ssbroker watch remove {}", shell_word(&watch.name)),
                    "This shows how many unread events --yes deletes. Then add a watch on the new table.",
                ),
            );
        } else if !facts.seen.services.iter().any(|service| service.name == watch.service()) {
            let fix = refresh(watch, " --backfill", MISSED_CHANGES);
            found.add(subject(watch), "its service was dropped", "sys.services has no row for it", fix);
        }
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
        found.add(subject(watch), seen, evidence, refresh(watch, " --backfill", MISSED_CHANGES));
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
            let fix = refresh(watch, "", "Add --backfill to send all rows again with their present columns.");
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
            refresh(watch, "", "The watch then announces a reload and sends all rows."),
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
                &format!(
                    "ALTER DATABASE {} SET CHANGE_TRACKING (CHANGE_RETENTION = 7 DAYS);",
                    quote(&facts.here.name)
                ),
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
            refresh(watch, "", "After a lock timeout, finish the open transaction on the table instead."),
        );
    }
}
