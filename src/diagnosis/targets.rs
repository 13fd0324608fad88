//! Checks of hand-written peers that end, or may end, the dialogs that ssbroker's senders share.

use std::collections::BTreeSet;

use super::conversations::{MANY, Unread, unread_in, waiting_in};
use super::facts::{Facts, age};
use super::finding::{Sightings, Subject};
use super::{fix, wrong_targets};
use crate::client::inspect::snapshot::{Backlog, Conversations, PumpPair, Service, Target};

/// Before this schema version, a target without a setting was shared.
const UNKNOWN_SINCE: i32 = 6;

pub(super) fn ended_shared(facts: &Facts<'_>, found: &mut Sightings) {
    ended_with_backlog(facts, found);
    ended_despite_setting(facts, found);
    ended_without_pump(facts, found);
    ended_lines(facts, found);
}

fn ended_with_backlog(facts: &Facts<'_>, found: &mut Sightings) {
    let recorded = facts.seen.targets.iter().filter(|it| it.loss_seconds.is_some()).map(|it| &it.service);
    // The library records an end only when it uses the dialog again.
    let unnoticed = facts.seen.slot_dialogs.iter().filter(|it| it.ended > 0).map(|it| &it.far_service);
    for service in recorded.chain(unnoticed).collect::<BTreeSet<_>>() {
        let target = find(facts, service);
        // A missing service has no reader. Its dialogs were ended to discard their messages.
        if target.is_some_and(Target::is_chosen) || wrong_targets::is_nowhere(facts, service, None) {
            continue;
        }
        let when = target.and_then(|it| it.loss_seconds).map(|seconds| format!(" {} ago", age(seconds)));
        found.add(
            Subject::service(service),
            format!(
                "other code ended a shared dialog to {service}{}; that deleted its unread messages, so some may be lost",
                when.unwrap_or_default()
            ),
            "ssbroker_internal.foreign_ends, or an ended dialog of a pool with send_sequence > 1",
            separate(facts, service, "Check what the target has handled, and send the rest again."),
        );
    }
}

/// One end may have been an administrator's, who emptied the queue. Repeated ends mean that the setting does not work.
fn ended_despite_setting(facts: &Facts<'_>, found: &mut Sightings) {
    for target in facts.seen.targets.iter().filter(|it| it.is_chosen()) {
        let Some(seconds) = target.repeat_seconds else { continue };
        let service = &target.service;
        let (setting, advice) = if target.is_separate() {
            (
                "separate",
                "First upgrade the senders that ignore the setting, and send the lost messages again.",
            )
        } else {
            ("shared", "Check what the target has handled, and send the rest again.")
        };
        found.add(
            Subject::service(service),
            format!(
                "{service} is set to {setting}, but other code has repeatedly ended shared dialogs to it, the second \
                 time {} ago; that deletes their unread messages, so some may be lost",
                age(seconds)
            ),
            "ssbroker_internal.foreign_ends",
            separate(facts, service, advice),
        );
    }
}

/// A first trial has no backlog and loses nothing. But without the pump, senders do not learn from it.
fn ended_without_pump(facts: &Facts<'_>, found: &mut Sightings) {
    if !facts.seen.pumps.is_empty() {
        return;
    }
    let dialogs = &facts.seen.slot_dialogs;
    let at_risk: BTreeSet<_> =
        dialogs.iter().filter(|it| it.ended_single > 0).map(|it| &it.far_service).collect();
    let reported: BTreeSet<_> = dialogs.iter().filter(|it| it.ended > 0).map(|it| &it.far_service).collect();
    for &service in at_risk.difference(&reported) {
        found.add(
            Subject::service(service),
            format!(
                "other code ended a shared dialog to {service} after one message; with a backlog, the dialog's other \
                 messages would be lost"
            ),
            "an ended dialog of a pool with send_sequence = 1",
            separate(facts, service, "Or install the pump, with the script of `ssbroker setup print tables`."),
        );
    }
}

/// No sender learns from these ends, so each run loses messages until the target has a setting.
fn ended_lines(facts: &Facts<'_>, found: &mut Sightings) {
    const ADVICE: &str =
        "Check what the target has handled, and send the rest again with --dialog-per-message.";
    for service in facts.seen.ended_lines.iter().map(|it| &it.far_service) {
        if find(facts, service).is_some_and(|it| it.is_chosen() || it.has_safe_reader()) {
            continue;
        }
        found.add(
            Subject::service(service),
            format!(
                "{service} ended a dialog of `ssbroker send --lines`; that deleted its unread messages, so some may be lost"
            ),
            "an ended dialog of that command with send_sequence > 1",
            if facts.seen.pumps.is_empty() { ADVICE.to_owned() } else { separate(facts, service, ADVICE) },
        );
    }
}

pub(super) fn keys_shared(facts: &Facts<'_>, found: &mut Sightings) {
    for target in facts.seen.targets.iter().filter(|it| it.is_separate() && !it.is_local && !it.is_chosen()) {
        if facts.seen.pump_pairs.iter().any(|it| it.service == target.service && it.keyed > 0) {
            found.add(
                Subject::service(&target.service),
                "the target is separate but outside this database, so messages with a key still use shared dialogs \
                 and can be lost",
                "the pump cannot see when the target has received a message",
                separate(facts, &target.service, "Send without a key first, because a key then becomes an error."),
            );
        }
    }
}

pub(super) fn unknown(facts: &Facts<'_>, found: &mut Sightings) {
    if facts.seen.installed.iter().map(|it| it.version).max().is_some_and(|version| version < UNKNOWN_SINCE) {
        return;
    }

    for service in facts.services().filter(|it| find(facts, &it.name).is_none_or(Target::is_unknown)) {
        let Some(count) = read_and_open(facts, service).filter(|count| *count >= MANY) else { continue };
        let name = &service.name;
        found.add(
            Subject::service(name),
            format!(
                "{count} dialogs to {name} were read and not ended; the target is unknown, so each message without a key \
                 costs a dialog and a RECEIVE of its own"
            ),
            "ssbroker_internal.separate_dialogs whose target is in state CO, less the unread messages",
            fix::after_note(
                "Choose N'shared', which removes that cost, only if the queue's readers never end conversations before the \
                 sender does. Ending a shared dialog deletes its unread messages. Otherwise run this, which keeps the cost.",
                &set_target(facts, name, "separate"),
            ),
        );
    }
}

/// At least this many separate dialogs to a service are open although their only message has been received. `None` if this
/// login cannot count the queue.
fn read_and_open(facts: &Facts<'_>, service: &Service) -> Option<i64> {
    let pairs: Vec<&PumpPair> =
        facts.seen.pump_pairs.iter().filter(|it| it.service == service.name && it.separate > 0).collect();
    let open_of = |pair: &&PumpPair| {
        let incoming = facts.conversations("CO").filter(|it| !it.is_initiator && it.service == service.id);
        let count: i64 = incoming.filter(|it| it.far_service == pair.from_service).map(|it| it.count).sum();
        count.min(pair.separate)
    };
    let open: i64 = pairs.iter().map(open_of).sum();

    let queue = facts.seen.queue_of(service.id)?;
    let is_theirs = |it: &Backlog| {
        !it.is_initiator
            && it.service == service.id
            && pairs.iter().any(|pair| pair.from_service == it.far_service)
    };
    let at_least = |unread: Unread| match unread {
        Unread::Exactly(count) | Unread::AtLeast(count) => count,
        Unread::Unknown => 0,
    };
    let theirs = at_least(unread_in(facts, Some(queue), is_theirs));
    let others = at_least(unread_in(facts, Some(queue), |it| !is_theirs(it)));

    // The depth is read before the conversations, and the backlog after them. The larger one allows for traffic in between.
    Some(open - theirs.max(waiting_in(facts, queue)? - others))
}

pub(super) fn sender_has_procedure(facts: &Facts<'_>, found: &mut Sightings) {
    let of_pump =
        facts.seen.pump_pairs.iter().filter(|it| it.shared > 0).map(|it| (&*it.from_service, &*it.service));
    let of_pools = facts
        .seen
        .slot_dialogs
        .iter()
        .filter_map(|it| Some((facts.service_name(it.service)?, &*it.far_service)));
    for (from, to) in of_pump.chain(of_pools) {
        let Some(procedure) = facts.queue_of(from).and_then(|queue| queue.procedure.as_ref()) else {
            continue;
        };
        if !find(facts, to).is_some_and(Target::is_chosen) {
            found.add(
                Subject::pair(from, to),
                format!(
                    "the activation procedure {procedure} reads the sender's queue; if it ends a shared dialog to {to}, \
                     replies and pending messages are lost"
                ),
                "sys.service_queues.activation_procedure",
                "Send from a service whose queue that procedure does not read. Separate dialogs are not enough, because \
                 ending a failed one deletes its undelivered message too.",
            );
        }
    }
}

/// The fix for messages with a key that wait because their target is separate.
pub(super) fn fix_backlog(facts: &Facts<'_>, service: &str) -> String {
    fix::after_note(
        "Check that the target reads its queue. Run this only if it keeps its dialogs open, because ending a shared \
         dialog deletes messages.",
        &set_target(facts, service, "shared"),
    )
}

/// How many separate dialogs the pump looks after between the two services of these conversations.
pub(super) fn separate_dialogs(facts: &Facts<'_>, conversations: &Conversations) -> i64 {
    let own = facts.service_name(conversations.service).unwrap_or_default();
    let far = conversations.far_service.as_str();
    let pair = if conversations.is_initiator { (own, far) } else { (far, own) };
    facts
        .seen
        .pump_pairs
        .iter()
        .filter(|it| (&*it.from_service, &*it.service) == pair)
        .map(|it| it.separate)
        .sum()
}

fn find<'a>(facts: &Facts<'a>, service: &str) -> Option<&'a Target> {
    facts.seen.targets.iter().find(|it| it.service == service)
}

/// The fix that gives each message a dialog of its own.
fn separate(facts: &Facts<'_>, service: &str, advice: &str) -> String {
    if facts.seen.pumps.is_empty() {
        return format!("Give each message its own dialog with Sender::dialog_per_message. {advice}");
    }
    let note = format!("{advice} Choose N'shared' instead if the dialogs normally stay open.");
    fix::with_note(&set_target(facts, service, "separate"), &note)
}

fn set_target(facts: &Facts<'_>, service: &str, dialogs: &str) -> String {
    facts.sql(&format!("EXEC ssbroker.set_target {}, N'{dialogs}';", fix::literal(service)))
}
