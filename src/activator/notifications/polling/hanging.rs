//! Whether a process hangs: messages wait, and neither the process nor its queue shows a sign of work.
//!
//! Pure: the inputs are the polls of the queue, the state of the processes and the time. A process does not hang if
//! it writes now and then, if it reports that it only waits, or while any reader takes messages from the queue. So a long run is left alone unless it
//! is silent and blocks everything.
//!
//! While a reader waits in RECEIVE, nothing shows which process that is. A hang is then reported, but no process is
//! stopped: a healthy one may receive at any moment, and would lose that message unless it uses a transaction.

use crate::activator::config::{Hang, QueueAddress, write_duration};
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::monitoring::status::{Silence, WarningId, Work};
use crate::client::{MonitorState, QueueState};
use crate::diagnosis::fix::{Prose, code, commands, prose, with_commands};
use std::time::{Duration, Instant};

/// Ages are in whole seconds, so the same message may seem this much younger at another poll.
const TOLERANCE: Duration = Duration::from_secs(2);

/// The best limit for a worker, because it fails one attempt and leaves the process running.
const LIMIT_HANDLERS: &str = "in a Rust worker, `handler_timeout` cancels a call that hangs";

/// Tracks the waiting messages of one queue across polls.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    last: Option<Waiting>,
    unread: Unread,
}

/// Since when messages have been waiting without any being received.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Unread {
    /// While no reader waited in RECEIVE.
    pub(super) since: Option<Instant>,
    /// While some of our handlers did not wait in RECEIVE, whatever the others did. It is never later than `since`.
    pub(super) despite_readers: Option<Instant>,
}

/// The waiting messages as one poll saw them.
#[derive(Debug, Clone, Copy)]
struct Waiting {
    depth: Option<u64>,
    /// When the oldest of them arrived.
    oldest: Option<Instant>,
}

impl Backlog {
    /// Records a poll at which `running` of our handlers ran.
    pub(super) fn observe(&mut self, state: &QueueState, running: u32, now: Instant) -> Unread {
        let ready = state.ready.known();
        let age = state.oldest.known().flatten();
        let waiting =
            Waiting { depth: state.depth.known(), oldest: age.and_then(|age| now.checked_sub(age)) };
        let has_backlog =
            ready == Some(true) || (waiting.depth.is_some_and(|depth| depth > 1) && is_held(state));
        let waits = has_backlog && !is_disabled(state);
        let was_taken = self.last.replace(waiting).is_some_and(|last| waiting.follows(&last));

        let readers = waiting_readers(state);
        // Only a login that can read the queue sees whether those readers get messages.
        let has_other_handler = running > readers && ready.is_some();
        let continued = |since: Option<Instant>| since.filter(|_| !was_taken).unwrap_or(now);
        self.unread = Unread {
            since: (waits && readers == 0).then(|| continued(self.unread.since)),
            despite_readers: (waits && (readers == 0 || has_other_handler))
                .then(|| continued(self.unread.despite_readers)),
        };
        self.unread
    }

    /// Records that a message was taken although the last poll did not show it.
    pub(super) fn saw_progress(&mut self, now: Instant) -> Unread {
        let Unread { since, despite_readers } = self.unread;
        self.unread = Unread { since: since.map(|_| now), despite_readers: despite_readers.map(|_| now) };
        self.unread
    }
}

impl Waiting {
    /// Whether a message was taken between `before` and this.
    fn follows(&self, before: &Self) -> bool {
        let is_less = self.depth.zip(before.depth).is_some_and(|(now, before)| now < before);
        let is_newer = self.oldest.zip(before.oldest).is_some_and(|(now, before)| now > before + TOLERANCE);
        is_less || is_newer
    }
}

/// No process can receive from a disabled queue, so that time says nothing about a hang.
fn is_disabled(state: &QueueState) -> bool {
    state.details.as_ref().known().and_then(Option::as_ref).is_some_and(|details| !details.is_receive_enabled)
}

/// Whether a transaction holds some messages while others wait behind them. A monitor is inactive after an empty
/// RECEIVE, so retained messages do not count.
fn is_held(state: &QueueState) -> bool {
    let monitor = state.monitor.as_ref().known().and_then(Option::as_ref);
    monitor.is_some_and(|monitor| monitor.state == MonitorState::ReceivesOccurring)
}

/// How many readers wait in RECEIVE. The monitor's state proves no reader, because the pump also runs RECEIVE on the
/// queue, and rolls it back.
fn waiting_readers(state: &QueueState) -> u32 {
    state.monitor.as_ref().known().and_then(Option::as_ref).map_or(0, |monitor| monitor.tasks_waiting)
}

/// The processes that hang at `now`, with how long each has shown no sign of work.
pub(super) fn hanging(
    settings: Hang,
    processes: &[Silence],
    unread_since: Option<Instant>,
    now: Instant,
) -> Vec<(Silence, Duration)> {
    let Some(after) = settings.after else { return Vec::new() };
    let idle = |process: &Silence| Some((*process, process.stalled_for(unread_since, now)?));
    processes.iter().filter_map(idle).filter(|(_, idle)| *idle >= after).collect()
}

/// The warning that names the hanging processes.
pub(super) fn found(
    on: &QueueAddress,
    settings: Hang,
    hanging: &[(Silence, Duration)],
) -> Option<NewWarning> {
    let pids: Vec<String> = hanging.iter().map(|(process, _)| process.pid.to_string()).collect();
    let first = pids.first()?;
    let (noun, verb, has) = match pids.len() {
        1 => ("process", "hangs", "it has"),
        _ => ("processes", "hang", "they have"),
    };
    let after = settings.after.map(write_duration).unwrap_or_default();

    let cure = match settings.end {
        true => format!(
            "it is being stopped, and a new one starts after a delay; find out what it was waiting for; \
             {LIMIT_HANDLERS}"
        )
        .into(),
        false if hanging.iter().any(|(process, _)| matches!(process.work, Work::Fed(_))) => prose![
            "find out what it is waiting for, then replace it with ",
            commands::restart(),
            "; a `timeout` does this automatically"
        ]
        .into(),
        false if pids.len() > 1 => prose![stop_the_holder(on, first), "; ", LIMIT_HANDLERS].into(),
        false => prose![
            "find out what it is waiting for, then stop it (",
            code(format!("kill {first}")),
            ") so that a new one starts; ",
            LIMIT_HANDLERS,
            ", and `hang = { end = true }` stops any program automatically",
        ]
        .into(),
    };

    Some(NewWarning {
        id: WarningId::HandlerHangs,
        text: format!(
            "{noun} {} {verb}: messages wait on {on}, and {has} neither written output nor \
             received a message for {after}",
            pids.join(", ")
        ),
        cure,
    })
}

/// The warning about silent processes, of which some may only wait in RECEIVE.
pub(super) fn found_beside_readers(
    on: &QueueAddress,
    settings: Hang,
    silent: &[(Silence, Duration)],
) -> Option<NewWarning> {
    let pids: Vec<String> = silent.iter().map(|(process, _)| process.pid.to_string()).collect();
    let first = pids.first()?;
    let subject = if pids.len() == 1 { "process" } else { "one of the processes" };
    let mut cure = prose![stop_the_holder(on, first), "; ", LIMIT_HANDLERS];
    if settings.end {
        cure = cure.and("; `hang.end` stops nothing while a reader waits, because it could stop that reader");
    }

    Some(NewWarning {
        id: WarningId::HandlerHangs,
        text: format!(
            "{subject} {} probably hangs: it has written no output for {}, and no message has left {on} in that \
             time, although messages wait and other readers ask for them",
            pids.join(", "),
            settings.after.map(write_duration).unwrap_or_default()
        ),
        cure: cure.into(),
    })
}

/// The advice if it is open which process holds the messages. `pid` is that of the oldest one.
fn stop_the_holder(on: &QueueAddress, pid: &str) -> Prose {
    prose![
        with_commands("find the session that holds the messages with `ssbroker doctor` in database "),
        &on.database,
        ", and KILL it; also stop the process that hangs, as in ",
        code(format!("kill {pid}")),
    ]
}

#[cfg(test)]
mod tests {
    use super::{Backlog, Silence, Unread, Work, found, found_beside_readers, hanging};
    use crate::activator::config::Hang;
    use crate::activator::launch::LaunchId;
    use crate::activator::notifications::polling::findings::tests::{on, queue};
    use crate::client::{Monitor, MonitorState, QueueState, Visible};
    use std::time::{Duration, Instant};

    const MINUTE: Duration = Duration::from_secs(60);

    fn looked(ready: bool, depth: u64, oldest: Option<Duration>, state: MonitorState) -> QueueState {
        let mut queue = queue();
        queue.ready = Visible::Known(ready);
        queue.depth = Visible::Known(depth);
        queue.oldest = Visible::Known(oldest);
        queue.monitor = Visible::Known(Some(Monitor { state, tasks_waiting: 0 }));
        queue
    }

    fn process(since: Instant) -> Silence {
        Silence { launch: LaunchId::from_u128(1), pid: 77, since, work: Work::Receives }
    }

    fn fed(since: Instant, message_since: Option<Instant>) -> Silence {
        Silence { work: Work::Fed(message_since), ..process(since) }
    }

    #[test]
    fn messages_that_nobody_takes_are_told_from_those_that_are_taken() {
        let (mut backlog, start) = (Backlog::default(), Instant::now() + 100 * MINUTE);
        let notified = |depth, age| looked(true, depth, Some(age), MonitorState::Notified);
        assert_eq!(backlog.observe(&notified(5, MINUTE), 1, start).since, Some(start));
        assert_eq!(
            backlog.observe(&notified(6, 2 * MINUTE), 1, start + MINUTE).since,
            Some(start),
            "more came, none was taken"
        );
        let at = start + 2 * MINUTE;
        assert_eq!(backlog.observe(&notified(4, 3 * MINUTE), 1, at).since, Some(at), "there are fewer");
        let at = start + 3 * MINUTE;
        assert_eq!(backlog.observe(&notified(9, MINUTE), 1, at).since, Some(at), "the oldest is another one");
        let read = looked(true, 9, Some(2 * MINUTE), MonitorState::ReceivesOccurring);
        assert_eq!(
            backlog.observe(&read, 1, start + 4 * MINUTE).since,
            Some(at),
            "a RECEIVE has taken nothing"
        );
        assert_eq!(
            backlog.observe(&looked(false, 0, None, MonitorState::Inactive), 1, start + 5 * MINUTE).since,
            None
        );
    }

    #[test]
    fn messages_behind_one_that_is_in_hand_wait_too_and_that_one_alone_does_not() {
        let (mut backlog, start) = (Backlog::default(), Instant::now());
        let held = |depth| looked(false, depth, None, MonitorState::ReceivesOccurring);
        assert_eq!(backlog.observe(&held(1), 1, start).since, None);
        assert_eq!(backlog.observe(&held(2), 1, start + MINUTE).since, Some(start + MINUTE));
        assert_eq!(backlog.observe(&held(2), 1, start + 2 * MINUTE).since, Some(start + MINUTE));
        let retained = looked(false, 9, None, MonitorState::Inactive);
        assert_eq!(
            backlog.observe(&retained, 1, start + 3 * MINUTE).since,
            None,
            "they are handled and kept"
        );
    }

    #[test]
    fn the_time_for_which_the_queue_was_disabled_does_not_count() {
        let (mut backlog, start) = (Backlog::default(), Instant::now());
        let enabled = looked(true, 5, None, MonitorState::Notified);
        let mut disabled = looked(true, 5, None, MonitorState::Notified);
        let Visible::Known(Some(details)) = &mut disabled.details else { panic!("the queue is visible") };
        details.is_receive_enabled = false;

        backlog.observe(&enabled, 1, start);
        assert_eq!(backlog.observe(&disabled, 1, start + MINUTE), Unread::default());
        assert_eq!(backlog.observe(&enabled, 1, start + 20 * MINUTE).since, Some(start + 20 * MINUTE));
    }

    #[test]
    fn a_process_hangs_if_neither_it_nor_its_queue_has_moved_for_long_enough() {
        let (settings, start) = (Hang::default(), Instant::now());
        let now = start + 10 * MINUTE;
        let hangs = |process: Silence, unread| hanging(settings, &[process], unread, now).len() == 1;
        assert!(hangs(process(start), Some(start)));
        assert!(!hangs(process(start + MINUTE), Some(start)), "it has written something");
        assert!(!hangs(process(start), Some(start + MINUTE)), "somebody has received");
        assert!(!hangs(process(start), None), "nothing waits");
        assert!(hangs(fed(start, Some(start)), None), "a message was handed to it");
        assert!(!hangs(fed(start, Some(start + MINUTE)), Some(start)));
        assert!(!hangs(fed(start, None), Some(start)), "it waits for the activator");
        let never = Hang { after: None, ..settings };
        assert!(hanging(never, &[process(start)], Some(start), now).is_empty());
    }

    #[test]
    fn beside_waiting_readers_a_hang_is_reported_but_no_process_is_stopped() {
        let (mut backlog, start) = (Backlog::default(), Instant::now());
        let with_readers = |depth, tasks_waiting| QueueState {
            monitor: Visible::Known(Some(Monitor { state: MonitorState::ReceivesOccurring, tasks_waiting })),
            ..looked(true, depth, None, MonitorState::ReceivesOccurring)
        };
        backlog.observe(&with_readers(20, 0), 1, start);
        let now = start + 10 * MINUTE;
        let unread = backlog.observe(&with_readers(20, 3), 4, now);
        assert_eq!(unread, Unread { since: None, despite_readers: Some(start) });

        let settings = Hang { end: true, ..Hang::default() };
        let processes = [process(start), Silence { pid: 78, ..process(start) }];
        assert!(hanging(settings, &processes, unread.since, now).is_empty());
        let silent = hanging(settings, &processes, unread.despite_readers, now);
        let found = found_beside_readers(&on(), settings, &silent).unwrap();
        assert!(found.text.starts_with("one of the processes 77, 78 probably hangs"), "{found:?}");
        assert!(found.cure.to_string().contains("`hang.end` stops nothing"), "{found:?}");

        assert_eq!(backlog.observe(&with_readers(19, 3), 4, now).despite_readers, Some(now), "one was taken");
        assert_eq!(backlog.observe(&with_readers(19, 4), 4, now), Unread::default(), "all of ours wait");
    }

    #[test]
    fn the_warning_names_the_process() {
        let (settings, start) = (Hang::default(), Instant::now());
        let hanging = hanging(settings, &[process(start)], Some(start), start + 10 * MINUTE);
        let found = found(&on(), settings, &hanging).unwrap();
        assert!(
            found.text.starts_with("process 77 hangs") && found.text.contains("for 10m"),
            "{}",
            found.text
        );
        assert!(found.cure.to_string().contains("kill 77"), "{}", found.cure);

        let cure = found.cure.to_string();
        let (before_the_key, _) = cure.split_once("`hang = ").unwrap();
        assert!(before_the_key.contains("`handler_timeout`"), "{}", found.cure);
    }
}
