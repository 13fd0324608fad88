//! Checks of conversations that are never ended, half ended or too many, and of the conversation that the user names.

use super::facts::{Facts, age, typed};
use super::finding::{Sightings, Subject, with_safe_order};
use super::fix::Fix;
use super::outbox::{Undelivered, explain};
use super::targets::separate_dialogs;
use super::{fix, unread_errors};
use crate::client::counted;
use crate::client::inspect::snapshot::{Backlog, CONVERSATIONS, Conversations, QUEUED_MESSAGES, Queue};
use crate::printable::{shell_option, shell_word};

/// This many conversations show a pattern.
pub(super) const MANY: i64 = 100;
/// This many open conversations without a message are more than a dialog pool keeps.
const NEVER_ENDED: i64 = 1_000;

/// How many unread messages END CONVERSATION would delete.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unread {
    Exactly(i64),
    /// Only the first messages of the queue were counted.
    AtLeast(i64),
    Unknown,
}

impl Unread {
    pub(super) fn describe(self) -> String {
        let deleted =
            |count| format!("{}, which END CONVERSATION would delete", counted(count, "unread message"));
        match self {
            Self::Exactly(0) => "no application message is unread".to_owned(),
            Self::Exactly(count) => format!("the backlog is {}", deleted(count)),
            Self::AtLeast(count @ 1..) => format!("the backlog is at least {}", deleted(count)),
            Self::AtLeast(_) | Self::Unknown => "unread messages could not be counted".to_owned(),
        }
    }
}

/// Counts the application's unread messages on some of a queue's conversations.
pub(super) fn unread_in(
    facts: &Facts<'_>,
    queue: Option<&Queue>,
    is_meant: impl Fn(&Backlog) -> bool,
) -> Unread {
    let (Some(queue), Some(backlogs)) = (queue.filter(|it| it.can_select), &facts.seen.backlogs) else {
        return Unread::Unknown;
    };
    let of_queue =
        backlogs.iter().filter(|it| facts.services_on(queue.id).any(|service| service.id == it.service));
    let count = of_queue.filter(|it| is_meant(it)).map(|it| it.messages).sum();
    let seen = facts.contents(queue).seen;
    let is_complete =
        seen < i64::from(QUEUED_MESSAGES) && (seen > 0 || queue.depth.is_none_or(|depth| depth == 0));
    if is_complete { Unread::Exactly(count) } else { Unread::AtLeast(count) }
}

fn unread_on(facts: &Facts<'_>, conversations: &Conversations) -> Unread {
    let Conversations { service, is_initiator, state, far_service, .. } = conversations;
    unread_in(facts, facts.seen.queue_of(*service), |it| {
        (&it.service, &it.is_initiator, &it.state, &it.far_service)
            == (service, is_initiator, state, far_service)
    })
}

/// The command that lists these conversations, and ends them with `--yes`.
fn end_command(facts: &Facts<'_>, it: &Conversations, state: &str) -> String {
    let service = facts.service_name(it.service).map(|name| format!(" {}", shell_option("service", name)));
    format!(
        "ssbroker end{} {} --state {state}",
        service.unwrap_or_default(),
        shell_option("to", &it.far_service)
    )
}

/// Previews ending these conversations, or shows the unread messages that have to be handled first.
fn end_safely(facts: &Facts<'_>, it: &Conversations, state: &str, advice: &str) -> Fix {
    let end = end_command(facts, it, state);
    match (unread_on(facts, it), facts.seen.queue_of(it.service)) {
        (Unread::Exactly(1..) | Unread::AtLeast(1..), Some(queue)) => fix::command(
            &format!("ssbroker peek {}", typed(queue)),
            format!(
                "{advice} Handle the unread messages first, because END CONVERSATION deletes them. Then run: {end}"
            ),
        ),
        _ => fix::command(
            &end,
            format!(
                "{advice} This dry run counts the messages that ending them deletes. Add --yes to end them."
            ),
        ),
    }
}

pub(super) fn half_closed(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.conversations("DI").filter(|it| it.count >= MANY) {
        // The pump ends its separate dialogs, once their replies are read.
        let has_unread = matches!(unread_on(facts, it), Unread::Exactly(1..) | Unread::AtLeast(1..));
        if !has_unread && it.count - separate_dialogs(facts, it) < MANY {
            continue;
        }
        found.add(
            facts.subject_of(it),
            format!(
                "the peer has ended {} conversations that this side has not ended, so they stay forever; {}",
                it.count,
                unread_on(facts, it).describe()
            ),
            "sys.conversation_endpoints.state = DI",
            end_safely(facts, it, "disconnected-inbound", "Make the reader end a conversation on EndDialog."),
        );
    }
}

/// A pool begins a second dialog in a slot if it cannot see the first dialog, or if its scan has missed it.
pub(super) fn doubled_slots(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.conversations("CO").filter(|it| it.is_initiator && it.extra_in_slots > 0) {
        found.add(
            facts.subject_of(it),
            format!(
                "the slots of this destination have {} too many, so the messages of a key can lose their order",
                counted(it.extra_in_slots, "open dialog")
            ),
            "sys.conversation_endpoints has several open initiators in the conversation group of one slot",
            end_safely(facts, it, "conversing", "Stop the senders, and let the target handle its backlog."),
        );
    }
}

/// The conversations of event notifications have checks of their own.
pub(super) fn in_error(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.conversations("ER").filter(|it| !facts.is_for_events(it)) {
        let count @ 1.. = unread_errors::other_conversations(facts, it) else { continue };
        found.add(
            facts.subject_of(it),
            format!(
                "this side has not ended {}, for example {}; {}",
                counted(count, "failed conversation"),
                it.example,
                unread_on(facts, it).describe()
            ),
            "sys.conversation_endpoints.state = ER",
            end_safely(facts, it, "error", "Read the Error messages beforehand, to learn the cause."),
        );
    }
}

/// The server keeps the target's endpoint of a dialog whose initiator ended it right after sending.
pub(super) fn leaking(facts: &Facts<'_>, found: &mut Sightings) {
    let kept = |it: &&Conversations| !it.is_initiator && it.kept_for_good >= 10 * MANY;
    for it in facts.conversations("CD").filter(kept) {
        found.add(
            facts.subject_of(it),
            format!(
                "the server keeps {} closed conversations until their lifetime expires, by default for 68 years",
                it.kept_for_good
            ),
            "state = CD, security_timestamp = 1900-01-01",
            "Let the target end dialogs first, or begin them WITH LIFETIME. END CONVERSATION .. WITH CLEANUP removes \
             these. Use it only in state CD, because in other states it deletes unread and pending messages.",
        );
    }
}

pub(super) fn unused(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.conversations("SO").filter(|it| it.count >= MANY && !facts.is_for_events(it)) {
        found.add(
            facts.subject_of(it),
            format!("{} dialogs were begun, and nothing was sent on them", it.count),
            "sys.conversation_endpoints.state = SO",
            fix::command(
                &end_command(facts, it, "started-outbound"),
                "Add --yes to end them, which deletes no message. Begin a dialog only when there is something to send.",
            ),
        );
    }
}

pub(super) fn one_message_each(facts: &Facts<'_>, found: &mut Sightings) {
    let each =
        |it: &&Conversations| it.is_initiator && it.sent_once >= MANY && it.sent_once * 10 >= it.count * 9;
    for it in facts
        .seen
        .conversations
        .iter()
        .filter(each)
        .filter(|it| it.state != "CD" && separate_dialogs(facts, it) == 0)
    {
        found.add(
            facts.subject_of(it),
            format!(
                "{} dialogs carried one message each",
                it.sent_once
            ),
            "sys.conversation_endpoints.send_sequence = 1",
            "Nothing needs to change. If the target ends each conversation, ssbroker's senders also need a dialog for \
             each message; see \"Existing services\" in the manual.",
        );
    }
}

/// How many messages wait in a queue, if that is known. Retained messages do not count.
pub(super) fn waiting_in(facts: &Facts<'_>, queue: &Queue) -> Option<i64> {
    let contents = facts.contents(queue);
    let is_counted = queue.can_select && (queue.is_retention_enabled || queue.depth.is_none());
    match is_counted && (contents.ready == 0 || contents.seen < i64::from(QUEUED_MESSAGES)) {
        true => Some(contents.ready),
        false => queue.depth,
    }
}

/// Whether far more conversations are open than the waiting messages can explain. A target in another database
/// may have a backlog that is not visible here, so its dialogs count only once they are two days old.
fn is_never_ended(facts: &Facts<'_>, it: &Conversations) -> bool {
    let own = facts.seen.queue_of(it.service);
    let far = facts.queue_of(&it.far_service);
    if facts.is_for_events(it) || (it.is_initiator && far.is_none() && it.days.is_none_or(|days| days < 2)) {
        return false;
    }
    let queued: Option<i64> = own.into_iter().chain(far).map(|queue| waiting_in(facts, queue)).sum();
    let names = [facts.service_name(it.service), Some(it.far_service.as_str())];
    let is_held = facts.seen.held.iter().any(|held| names.contains(&Some(&held.to_service)));
    let between = facts.seen.schedule_dialogs.iter().filter(|dialogs| {
        names.contains(&Some(&dialogs.from_service)) && names.contains(&Some(&dialogs.service))
    });
    let of_schedules: i64 = between.map(|dialogs| dialogs.count).sum();
    // The pump ends an idle separate dialog only if both sides are in this database.
    let of_pump = of_schedules + if far.is_some() { separate_dialogs(facts, it) } else { 0 };
    own.is_some() && !is_held && queued.is_some_and(|queued| it.count - of_pump - queued >= NEVER_ENDED)
}

/// When both sides are in this database, only the target is reported: it should end the dialog first.
pub(super) fn never_ended(facts: &Facts<'_>, found: &mut Sightings) {
    let all: Vec<&Conversations> = facts.conversations("CO").filter(|it| is_never_ended(facts, it)).collect();
    for it in &all {
        let subject = facts.subject_of(it);
        if it.is_initiator
            && all.iter().any(|other| !other.is_initiator && facts.subject_of(other) == subject)
        {
            continue;
        }
        found.add(
            subject,
            format!(
                "{} conversations are open although their messages have been received, so the application is \
                 missing an END CONVERSATION; {}",
                it.count,
                unread_on(facts, it).describe()
            ),
            "sys.conversation_endpoints.state = CO, far fewer messages in the queues",
            end_safely(
                facts,
                it,
                "conversing",
                "Make the target end each dialog after its last message, and the initiator on EndDialog.",
            ),
        );
    }
}

pub(super) fn old(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.conversations("CO").filter(|it| it.count >= MANY && !facts.is_for_events(it)) {
        let Some(days) = it.days.filter(|days| *days >= 30 && !is_never_ended(facts, it)) else { continue };
        found.add(
            facts.subject_of(it),
            format!(
                "{} conversations are open, the oldest for {days} days; {}",
                it.count,
                unread_on(facts, it).describe()
            ),
            "state = CO, lifetime unlimited",
            with_safe_order!("End each dialog when its work is done, or begin it WITH LIFETIME"),
        );
    }
}

pub(super) fn too_many(facts: &Facts<'_>, found: &mut Sightings) {
    let all: i64 = facts.seen.conversations.iter().map(|it| it.count).sum();
    if all >= i64::from(CONVERSATIONS) {
        found.add(
            facts.database(),
            format!(
                "the database has at least {all} conversations, which use memory and tempdb and slow startup"
            ),
            "rows of sys.conversation_endpoints",
            fix::command("ssbroker dialogs", "This shows which services keep them."),
        );
    }
}

pub(super) fn asked_held(facts: &Facts<'_>, found: &mut Sightings) {
    let Some(it) = facts.seen.conversation.as_ref().filter(|it| !it.status.trim().is_empty()) else { return };
    let from = facts.service_name(it.service).unwrap_or_default();
    let undelivered =
        Undelivered { status: &it.status, from, to: &it.far_service, broker: it.far_broker.as_deref() };
    let explanation = explain(facts, undelivered);
    found.add(
        Subject::of_all(format!("conversation {}", it.handle)),
        format!("its messages stay in the transmission queue: {}", explanation.cause),
        format!("GET_TRANSMISSION_STATUS: {}", it.status),
        explanation.cure,
    );
}

pub(super) fn asked_over(facts: &Facts<'_>, found: &mut Sightings) {
    let Some(it) = &facts.seen.conversation else { return };
    let unread = it.unread.map_or(Unread::Unknown, Unread::Exactly);
    let end = match unread {
        Unread::Exactly(0) => fix::command(
            &format!("ssbroker end {}", shell_word(&it.handle)),
            "Without --yes, this command deletes no unread or pending message.",
        ),
        _ => with_safe_order!("Let the reader handle the unread messages, then end the conversation").into(),
    };

    let (seen, cure) = match it.state.as_str() {
        "ER" => (
            format!("the conversation has failed, and its Error message says why; {}", unread.describe()),
            end,
        ),
        "DI" => (
            format!("the peer has ended the conversation, so nothing can be sent; {}", unread.describe()),
            end,
        ),
        "DO" => (
            "this side has ended the conversation, and the peer has not confirmed that".to_owned(),
            fix::with_commands("Run `ssbroker doctor` in the peer's database.").into(),
        ),
        "CD" => (
            "both sides have ended the conversation".to_owned(),
            "Begin a new dialog. The server removes this one by itself.".into(),
        ),
        _ => return,
    };

    found.add(
        Subject::of_all(format!("conversation {}", it.handle)),
        seen,
        format!("sys.conversation_endpoints.state = {}", it.state),
        cure,
    );
}

pub(super) fn asked_ends_soon(facts: &Facts<'_>, found: &mut Sightings) {
    let Some(it) = &facts.seen.conversation else { return };
    if matches!(it.state.as_str(), "SO" | "CO") && it.minutes_left < 60 {
        found.add(
            Subject::of_all(format!("conversation {}", it.handle)),
            format!(
                "the conversation's lifetime expires in {}, and both sides then get Error -8489; {}",
                age(60 * it.minutes_left.max(0)),
                it.unread.map_or(Unread::Unknown, Unread::Exactly).describe()
            ),
            "sys.conversation_endpoints.lifetime",
            with_safe_order!("End it on both sides before then, or begin dialogs with a longer LIFETIME"),
        );
    }
}
