//! Checks of the pump, which sends for `ssbroker.send`, for the watches and for delayed messages.

use super::facts::{DBO, Facts, age};
use super::finding::{Sightings, Subject};
use super::fix::{Fix, Purpose};
use super::{fix, installation, table_changes, targets};
use crate::client::inspect::snapshot::read::{DELIVERY, REJECTIONS};
use crate::client::inspect::snapshot::{HoldCause, Obstacle, Pump, Snapshot, WatchState};
use crate::client::{counted, quote};

/// The pump is late when a message has waited this long.
pub(super) const LATE_SECONDS: i64 = 60;
pub(super) const FIX_OTHERS_FIRST: &str = "Fix the findings about the broker, the pump and the target's queue first; the pump then \
     continues by itself. If there are none, check the server's error log for messages from ssbroker_internal.pump.";

/// How long the rows of the log, the delayed messages and the schedules have waited.
pub(super) fn waiting_seconds(seen: &Snapshot) -> impl Iterator<Item = i64> {
    let messages = seen.outgoing.iter().chain(&seen.overdue).map(|it| it.seconds);
    messages.chain(seen.schedules.iter().map(|it| it.seconds))
}

pub(super) fn lacks_role(facts: &Facts<'_>) -> bool {
    facts.seen.pumps.iter().any(|pump| pump.obstacle == Some(Obstacle::Role))
}

/// Why the pump does not run, the evidence, and the fix.
fn stoppage(facts: &Facts<'_>) -> Option<(&'static str, &'static str, Fix)> {
    let pump = facts.seen.pumps.first()?;
    let alter = |settings: &str| {
        facts.sql(&format!("ALTER QUEUE [ssbroker_internal].[pump_queue] WITH {settings}, POISON_MESSAGE_HANDLING (STATUS = OFF);"))
    };

    // Before version 7, the pump took hidden objects for dropped ones.
    let is_hidden = pump.obstacle == Some(Obstacle::Objects) && denied_principal(facts).is_some();
    let obstacle = if is_hidden { Some(Obstacle::Hidden) } else { pump.obstacle };
    // Before version 5, the pump did not report its obstacle.
    let is_deactivated = facts.seen.pump_queue().is_some_and(|queue| !queue.is_activation_enabled);

    Some(match obstacle.or(is_deactivated.then_some(Obstacle::Activation)) {
        Some(Obstacle::Role) => (
            "its user ssbroker_pump is not in db_owner, and ssbroker.send fails too",
            "IS_MEMBER('db_owner') = 0",
            installation::upgrade(facts),
        ),
        Some(Obstacle::Hidden) => (
            "its user ssbroker_pump is denied VIEW DEFINITION and sees no service, and ssbroker.send fails too",
            "DENY VIEW DEFINITION on the database, which also binds the members of db_owner",
            reveal_definitions(facts),
        ),
        Some(Obstacle::Objects | Obstacle::Other) => (
            "its service, its procedure or its activation was dropped",
            "sys.services and sys.service_queues",
            installation::upgrade(facts),
        ),
        Some(Obstacle::Queue) => {
            ("its queue is disabled", "sys.service_queues.is_receive_enabled = 0", alter("STATUS = ON"))
        }
        Some(Obstacle::Activation) => (
            "its activation is disabled",
            "sys.service_queues.is_activation_enabled = 0, or max_readers = 0",
            alter("ACTIVATION (STATUS = ON, MAX_QUEUE_READERS = 1)"),
        ),
        None if is_forgotten(facts, pump) => (
            "nothing wakes it",
            "the pump has work but no timer, as after NEW_BROKER",
            facts.sql("EXEC ssbroker.wake_pump;"),
        ),
        None => return None,
    })
}

/// The user or role through which the pump's user is denied VIEW DEFINITION on the database.
fn denied_principal(facts: &Facts<'_>) -> Option<String> {
    let user = facts.seen.principals.iter().find(|it| it.name == "ssbroker_pump")?;
    let denial = facts.denial(user.id, "VIEW DEFINITION", &[(0, 0)], DBO)?;
    Some(facts.user(denial.to))
}

fn reveal_definitions(facts: &Facts<'_>) -> Fix {
    let revoke = |principal: &str| format!("REVOKE VIEW DEFINITION FROM {};", quote(principal));
    // A login that cannot see the DENY gets the statements for both usual cases.
    let statements = denied_principal(facts)
        .map_or_else(|| ["public", "ssbroker_pump"].map(revoke).join(" "), |principal| revoke(&principal));
    fix::after_note(
        "No GRANT overrides a DENY. To keep the definitions hidden from other users, first deny the permission to a role \
         that does not contain ssbroker_pump.",
        &facts.sql(&format!("{statements} EXEC ssbroker.wake_pump;")),
    ).with_purpose(Purpose::Grant)
}

fn is_forgotten(facts: &Facts<'_>, pump: &Pump) -> bool {
    let seen = facts.seen;
    if pump.has_timer || !facts.here.is_broker_enabled {
        return false;
    }
    // Without the depth of the pump's queue, only late work shows that it is not about to start.
    let Some(queue) = seen.pump_queue().filter(|_| seen.server.is_owner) else {
        return waiting_seconds(seen).any(|seconds| seconds >= LATE_SECONDS);
    };
    let is_polling = |watch: &WatchState| watch.tracked_version.is_some() || watch.backfilled.is_some();
    let has_work =
        pump.has_delayed || waiting_seconds(seen).next().is_some() || seen.watches.iter().any(is_polling);
    has_work && queue.depth.unwrap_or(0) == 0
}

pub(super) fn stopped(facts: &Facts<'_>, found: &mut Sightings) {
    if let Some((cause, evidence, fix)) = stoppage(facts) {
        let seen = format!(
            "the pump is not running, so table changes, schedules and the keyed or delayed messages of ssbroker.send \
             wait: {cause}"
        );
        found.add(facts.database(), seen, evidence, fix);
    }
}

/// A missing permission is no error here. A lock or a missing table is, and stops the pump too.
pub(super) fn unseen(facts: &Facts<'_>, found: &mut Sightings) {
    for unread in facts.seen.unread.iter().filter(|it| !it.is_denied) {
        let (what, procedure) = match unread.part.as_str() {
            DELIVERY => {
                ("the pump, the schedules and the delayed messages", "ssbroker_internal.delivery_state")
            }
            REJECTIONS => (REJECTIONS, "ssbroker_internal.rejection_state"),
            _ => continue,
        };
        found.add(
            facts.database(),
            format!("cannot check {what}: {}", unread.reason),
            procedure,
            fix::with_commands(
                "After a lock timeout, commit or roll back the transaction that has locked ssbroker's tables. For a \
                 missing object, run `ssbroker setup print tables | ssbroker setup run -`.",
            ),
        );
    }
}

pub(super) fn late(facts: &Facts<'_>, found: &mut Sightings) {
    for waiting in facts.seen.outgoing.iter().filter(|waiting| waiting.seconds >= LATE_SECONDS) {
        let watch = facts.seen.watches.iter().find(|watch| watch.service() == waiting.service);
        let (reason, fix) = match &waiting.reason {
            Some(reason) if matches!(waiting.cause, Some(HoldCause::Receive | HoldCause::Key)) => {
                (format!(": {reason}"), targets::fix_backlog(facts, &waiting.service))
            }
            Some(reason) => (format!("; its last attempt failed: {reason}"), FIX_OTHERS_FIRST.into()),
            None => (String::new(), FIX_OTHERS_FIRST.into()),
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
            if facts.seen.pumps.is_empty() && !facts.seen.server.has_pump {
                install
            } else {
                FIX_OTHERS_FIRST.into()
            },
        );
    }
}
