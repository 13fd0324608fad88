//! Checks of the sessions that hold up a queue: readers that wait for a lock, and RECEIVEs that are not
//! committed.

use std::collections::BTreeSet;

use super::facts::{Facts, age};
use super::finding::Sightings;
use super::fix::{self, Fix};
use super::jobs::{Progress, progress};
use crate::client::inspect::snapshot::{Queue, Session};

/// A lock wait is reported after this many seconds.
const BLOCKED_SECONDS: i64 = 10;
/// An open RECEIVE is reported after this many seconds.
const UNCOMMITTED_SECONDS: i64 = 20;
/// The statements that wait for conversation group locks, as prefixes of `sys.dm_exec_requests.command`.
const BROKER_COMMANDS: [&str; 5] =
    ["SEND", "RECEIVE", "END CONVERSATION", "GET CONVERSATION", "MOVE CONVERSATION"];

/// Why a session that works on a queue makes no progress.
enum Stall<'a> {
    /// It waits for a lock.
    Blocked(&'a Session),
    /// It is idle in its transaction, while another session from the same host waits for a lock. A handler
    /// that opens its own connection looks like this.
    HandlerBlocked { reader: &'a Session, handler: &'a Session },
    /// It has received and does not commit.
    Uncommitted(&'a Session),
}

fn session<'a>(facts: &Facts<'a>, id: i32) -> Option<&'a Session> {
    facts.seen.sessions.iter().find(|it| it.id == id)
}

fn is_blocked(session: &Session) -> bool {
    let waits_for_lock = session.wait.as_ref().is_some_and(|wait| wait.starts_with("LCK"));
    waits_for_lock && session.blocked_by.is_some() && session.wait_seconds >= BLOCKED_SECONDS
}

/// The blocked sessions that are not known to work on any queue.
fn blocked_elsewhere<'a>(facts: &Facts<'a>) -> impl Iterator<Item = &'a Session> + use<'a> {
    let seen = facts.seen;
    seen.sessions
        .iter()
        .filter(|it| is_blocked(it) && !seen.queue_sessions.iter().any(|on| on.session == it.id))
}

/// The session at the head of the blocking chain. A cycle is a deadlock, which the server resolves.
fn head_blocker(facts: &Facts<'_>, blocked: &Session) -> i32 {
    let mut visited = BTreeSet::from([blocked.id]);
    let mut head = blocked.blocked_by.unwrap_or_default();
    while let Some(next) = session(facts, head).and_then(|it| it.blocked_by) {
        if !visited.insert(head) || visited.contains(&next) {
            break;
        }
        head = next;
    }
    head
}

fn stalls<'a>(facts: &Facts<'a>, queue: &Queue) -> Vec<Stall<'a>> {
    let on_queue = || facts.seen.queue_sessions.iter().filter(|it| it.queue == queue.id);
    let allowed = facts.watcher.map_or(0, |watcher| watcher.busy_seconds).max(UNCOMMITTED_SECONDS);
    let stall = |reader: &'a Session| {
        if is_blocked(reader) {
            return Some(Stall::Blocked(reader));
        }
        let holds_lock = on_queue().any(|it| it.session == reader.id && it.holds_lock);
        if !holds_lock {
            return None;
        }
        let open_for = reader.uncommitted_seconds?;
        let is_handler = |it: &&Session| {
            let began_later = it.wait_seconds <= open_for + 1;
            reader.command.is_none()
                && it.host == reader.host
                && began_later
                && head_blocker(facts, it) != reader.id
        };
        match blocked_elsewhere(facts).find(is_handler) {
            Some(handler) => Some(Stall::HandlerBlocked { reader, handler }),
            None => (open_for >= allowed).then_some(Stall::Uncommitted(reader)),
        }
    };
    let ids: BTreeSet<i32> = on_queue().map(|it| it.session).collect();
    ids.into_iter().filter_map(|id| session(facts, id)).filter_map(stall).collect()
}

/// Whether a session holds up the queue. That explains old messages, so other checks do not guess at a cause.
pub(super) fn is_stalled(facts: &Facts<'_>, queue: &Queue) -> bool {
    !stalls(facts, queue).is_empty()
}

/// Reports each head blocker once for a queue, however many readers wait behind it.
pub(super) fn reader_blocked(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues() {
        let mut reported = BTreeSet::new();
        for stall in stalls(facts, queue) {
            let (waiter, who) = match stall {
                Stall::Blocked(reader) => {
                    (reader, format!("session {}, which works on this queue,", reader.id))
                }
                Stall::HandlerBlocked { reader, handler } => (
                    handler,
                    format!(
                        "session {} has an uncommitted RECEIVE, and session {} from the same host, probably its \
                         handler,",
                        reader.id, handler.id
                    ),
                ),
                Stall::Uncommitted(_) => continue,
            };
            let head = head_blocker(facts, waiter);
            if reported.insert(head) {
                let seen = format!("{who} {}", lock_wait(facts, waiter));
                found.add(facts.queue(queue), seen, wait_evidence(waiter), release(facts, head));
            }
        }
    }
}

pub(super) fn receive_uncommitted(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues() {
        for stall in stalls(facts, queue) {
            let Stall::Uncommitted(reader) = stall else { continue };
            found.add(
                facts.queue(queue),
                format!(
                    "{} has held a lock on the queue in an open transaction for {}, most likely a RECEIVE without a \
                     COMMIT; no other reader gets the messages of its conversation groups",
                    described(facts, reader.id),
                    age(reader.uncommitted_seconds.unwrap_or_default())
                ),
                format!(
                    "sys.dm_tran_locks has a write lock on the queue for session {}, which is {}",
                    reader.id,
                    reader.command.as_ref().map_or_else(|| "idle".to_owned(), |it| format!("running {it}"))
                ),
                fix::after_note("Do nothing if a handler needs this long for one batch.", &release(facts, reader.id)),
            );
        }
    }
}

/// Blocked sessions that hold no lock on a queue: a Service Broker statement that waits for a conversation
/// group, or possibly a reader that committed its RECEIVE before it began its work.
pub(super) fn session_blocked(facts: &Facts<'_>, found: &mut Sightings) {
    let is_waiting = |queue: &&Queue| {
        let has_reader = facts.monitor(queue).is_some() || facts.watcher.is_some();
        let is_old = facts.contents(queue).seconds.is_some_and(|seconds| seconds >= BLOCKED_SECONDS);
        has_reader
            && is_old
            && queue.is_receive_enabled
            && !queue.is_activation_enabled
            && !matches!(progress(facts, &queue.quoted()), Progress::Paused | Progress::Limited)
            && !is_stalled(facts, queue)
    };

    let waiting: Vec<&Queue> = facts.queues().filter(is_waiting).collect();
    let mut reported = BTreeSet::new();
    for waiter in blocked_elsewhere(facts).filter(|it| it.runs_here) {
        let head = head_blocker(facts, waiter);
        let wait = lock_wait(facts, waiter);
        let command = waiter.command.as_deref().unwrap_or_default();

        let mut add = |queue: Option<&Queue>, seen: String| {
            if reported.insert((queue.map(|queue| queue.id), head)) {
                let subject = queue.map_or_else(|| facts.database(), |queue| facts.queue(queue));
                found.add(subject, seen, wait_evidence(waiter), release(facts, head));
            }
        };

        if facts.watcher.is_none() && BROKER_COMMANDS.iter().any(|it| command.starts_with(it)) {
            add(None, format!("{command} in session {} {wait}", waiter.id));
            continue;
        }
        for queue in &waiting {
            add(
                Some(queue),
                format!("messages wait, and session {}, possibly their reader, {wait}", waiter.id),
            );
        }
    }
}

fn lock_wait(facts: &Facts<'_>, waiter: &Session) -> String {
    let head = head_blocker(facts, waiter);
    let chain = match waiter.blocked_by {
        Some(direct) if direct != head => format!("session {direct}, which in turn waits behind "),
        _ => String::new(),
    };
    format!(
        "has waited {} for a lock; it is blocked by {chain}{}",
        age(waiter.wait_seconds),
        described(facts, head)
    )
}

fn wait_evidence(waiter: &Session) -> String {
    format!(
        "sys.dm_exec_requests: session_id = {}, command = {}, wait_type = {}, blocking_session_id = {}",
        waiter.id,
        waiter.command.as_deref().unwrap_or_default(),
        waiter.wait.as_deref().unwrap_or_default(),
        waiter.blocked_by.unwrap_or_default()
    )
}

/// Describes a session with its login, host and program, so that the user can find it.
fn described(facts: &Facts<'_>, id: i32) -> String {
    let details =
        session(facts, id).map(|it| [("login", &it.login), ("host", &it.host), ("program", &it.program)]);
    let details = details.into_iter().flatten().filter(|(_, value)| !value.is_empty());
    let details: Vec<String> = details.map(|(name, value)| format!("{name} {value}")).collect();
    match details.is_empty() {
        true => format!("session {id}"),
        false => format!("session {id} ({})", details.join(", ")),
    }
}

/// Makes a session release its locks. The server reuses session ids, so KILL runs only while the session still
/// has the same transaction.
fn release(facts: &Facts<'_>, id: i32) -> Fix {
    if id <= 0 {
        return "An orphaned distributed transaction or a recovery holds the lock. Find its request_owner_guid in \
                sys.dm_tran_locks.".into();
    }
    let kill = match session(facts, id).and_then(|it| it.transaction) {
        Some(transaction) => format!(
            "IF EXISTS (SELECT 1 FROM sys.dm_tran_session_transactions WHERE session_id = {id} AND transaction_id = \
             {transaction}) KILL {id};"
        ),
        None => format!("KILL {id};"),
    };
    fix::with_note(
        &fix::sql(kill),
        format!(
            "Prefer to commit or roll back in session {id} itself. KILL undoes all its uncommitted work, including \
             SENDs, and returns the messages that it received to their queue."
        ),
    )
}
