//! Checks of the pump, which sends for `ssbroker.send`, for the watches and for delayed messages.

use super::facts::{Facts, age};
use super::finding::{Sightings, Subject};
use super::{fix, table_changes, targets};
use crate::client::counted;
use crate::client::inspect::snapshot::WatchState;

/// The pump is late when a message has waited this long.
pub(super) const LATE_SECONDS: i64 = 60;
pub(super) const FIX_OTHERS_FIRST: &str = "Fix the findings about the broker, the pump and the target's queue first; the pump then \
     continues by itself. If there are none, check the server's error log for messages from ssbroker_internal.pump.";

pub(super) fn stopped(facts: &Facts<'_>, found: &mut Sightings) {
    let (Some(queue), Some(pump)) = (facts.seen.pump_queue(), facts.seen.pumps.first()) else { return };
    let is_polling = |watch: &WatchState| watch.tracked_version.is_some() || watch.backfilled.is_some();
    let has_work = pump.has_delayed
        || !facts.seen.overdue.is_empty()
        || !facts.seen.outgoing.is_empty()
        || facts.seen.watches.iter().any(is_polling);
    // Only db_owner sees the timer's conversation for certain.
    let is_forgotten = facts.seen.server.is_owner && !pump.has_timer && queue.depth.unwrap_or(0) == 0;
    let (evidence, fix) = if !queue.is_activation_enabled {
        ("sys.service_queues.is_activation_enabled = 0", facts.alter_queue(queue, "ACTIVATION (STATUS = ON)"))
    } else if has_work && is_forgotten && facts.here.is_broker_enabled {
        ("the pump has work but no timer, as after NEW_BROKER", facts.sql("EXEC ssbroker.wake_pump;"))
    } else {
        return;
    };
    let seen = "the pump is not running, so table changes, schedules and the keyed or delayed messages of ssbroker.send wait";
    found.add(facts.database(), seen, evidence, fix);
}

pub(super) fn late(facts: &Facts<'_>, found: &mut Sightings) {
    for waiting in facts.seen.outgoing.iter().filter(|waiting| waiting.seconds >= LATE_SECONDS) {
        let watch = facts.seen.watches.iter().find(|watch| watch.service() == waiting.service);
        let (reason, fix) = match &waiting.reason {
            Some(reason) if reason.contains("ssbroker.set_target") => {
                (format!(": {reason}"), targets::fix_backlog(facts, &waiting.service))
            }
            Some(reason) => (format!("; its last attempt failed: {reason}"), FIX_OTHERS_FIRST.to_owned()),
            None => (String::new(), FIX_OTHERS_FIRST.to_owned()),
        };
        found.add(
            watch.map_or_else(|| Subject::service(&waiting.service), table_changes::subject),
            format!(
                "the pump has yet to send {}, the oldest for {}{reason}",
                counted(waiting.count, "message"),
                age(waiting.seconds),
            ),
            "the first committed rows of ssbroker_internal.outgoing",
            fix,
        );
    }
}

pub(super) fn delayed_overdue(facts: &Facts<'_>, found: &mut Sightings) {
    for due in facts.seen.overdue.iter().filter(|due| due.seconds >= LATE_SECONDS) {
        let install = fix::command(
            "ssbroker setup print tables | ssbroker setup run -",
            "This installs the pump, which sends them. Otherwise a program must run DialogPool::run_delayed.",
        );
        found.add(
            Subject::pair(&due.from_service, &due.service),
            format!(
                "nothing has sent {}, due for up to {}",
                counted(due.count, "delayed message"),
                age(due.seconds)
            ),
            "rows of ssbroker.delayed_messages or ssbroker_internal.scheduled whose due time has passed",
            if facts.seen.pumps.is_empty() { install } else { FIX_OTHERS_FIRST.to_owned() },
        );
    }
}
