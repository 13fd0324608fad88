//! Decides when a handler is started without a notification.
//!
//! Pure: it takes the observations, the number of processes and the time, and returns the next step.
//!
//! SQL Server notifies once, and not again until a RECEIVE runs. So a lost notification, or a handler that exits
//! without receiving, strands messages. This module starts a handler when messages have waited longer than a
//! notification takes, without a process of ours or a sign of another reader. A handler that exits without progress is
//! restarted with exponential backoff.

use crate::activator::monitoring::status::Handlers;
use crate::client::{Backoff, MonitorState};
use std::time::{Duration, Instant};

/// How long to wait for a notification before it counts as lost, or for another activator to react.
const NOTIFICATION_TIMEOUT: Duration = Duration::from_millis(700);
/// How long to wait for the server's own timer while a reader is active. It notifies after five seconds
/// (specification 5.2).
const READING: Duration = Duration::from_secs(8);
/// The backoff after handlers that exited without receiving.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(60);
/// The longest backoff if the login cannot see whether a RECEIVE ran. It is short because messages may simply have
/// arrived faster than they were received.
const LONGEST_BLIND_PAUSE: Duration = Duration::from_secs(5);
/// The backoff after a legacy handler's exit code if the login sees neither the queue nor its monitor. It is long because
/// the code may mean nothing, and notifications still launch at once.
const UNVERIFIED: Backoff = Backoff::new(Duration::from_secs(15), Duration::from_secs(300));
/// What remains of a backoff when its cause is gone. A server that keeps dropping connections causes no more launches.
const SHORTENED_PAUSE: Duration = Duration::from_secs(10);
/// A lost notification is reported for this long if its handler empties the queue and keeps running.
const LOSS_REPORTED: Duration = Duration::from_secs(30);

/// The result of polling a queue. A field is `None` if the login may not see it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct SweepResult {
    /// Whether a message can be received.
    pub(super) ready: Option<bool>,
    /// State of the queue monitor; `Some(None)` if there is none.
    pub(super) monitor: Option<Option<MonitorState>>,
}

/// The action that a poll calls for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NextStep {
    /// No action is needed.
    Fine,
    /// Poll again no later than this time.
    PollAgain(Instant),
    /// Start a handler.
    Launch,
}

/// Detects that one queue lacks a handler.
#[derive(Debug, Clone, Default)]
pub(super) struct MissingHandler {
    /// Since when messages have been waiting while none of our processes runs.
    waiting_since: Option<Instant>,
    not_before: Option<Instant>,
    /// The number of launches that have already been evaluated.
    launches: u64,
    exits_without_receive: u32,
    /// How many handlers in a row were launched only because of an exit code.
    unverified: u32,
    /// When our last process was seen to have exited. For a while afterwards, signs of a reader are attributed to it.
    ended_at: Option<Instant>,
    /// When messages were found for which no notification came. Reset when no message waits.
    lost_at: Option<Instant>,
    /// Whether a notification is due for the next message. It is not until the queue was seen empty, because the
    /// notification for earlier messages may have gone to another activator or configuration.
    expects_notification: bool,
    /// The number of notifications that have arrived.
    notifications: u64,
    /// Whether this daemon has just taken over from its peer. The peer's handlers are gone and its notifications will
    /// not come again, so no other reader is about to start.
    has_taken_over: bool,
}

impl MissingHandler {
    /// Creates the state for an application that has already launched this many processes. A daemon that has just
    /// taken over does not wait for other readers at its first poll.
    pub(super) fn new(launches: u64, has_taken_over: bool) -> Self {
        Self { launches, has_taken_over, ..Self::default() }
    }

    /// Whether the queue needs polling: no process is reading or pending, and the application is not paused.
    pub(super) fn is_idle(handlers: Handlers) -> bool {
        !handlers.has_reader() && !handlers.pending && !handlers.paused
    }

    /// Evaluates a poll that was made at `now`, with the state of `handlers` at that time.
    pub(super) fn judge(&mut self, swept: &SweepResult, handlers: Handlers, now: Instant) -> NextStep {
        if !Self::is_idle(handlers) {
            self.waiting_since = None;
            return NextStep::Fine;
        }
        if handlers.has_ignored_exit_code && *swept == SweepResult::default() {
            return self.judge_unverified(handlers, now);
        }

        if self.has_new_launch(handlers) {
            self.launches = handlers.launches;
            self.ended_at = Some(now);
            self.waiting_since = None;
            self.ended(swept, now);
        }
        if !swept.waits() {
            self.rest();
            return NextStep::Fine;
        }

        let since = *self.waiting_since.get_or_insert(now);
        let is_theirs = swept.is_read() && self.ended_at.is_none_or(|ended| now > ended + READING);
        let patience = match (std::mem::take(&mut self.has_taken_over), is_theirs) {
            (true, _) => Duration::ZERO,
            (false, true) => READING,
            (false, false) => NOTIFICATION_TIMEOUT,
        };
        let due = (since + patience).max(self.not_before.unwrap_or(now));
        if due > now {
            return NextStep::PollAgain(due);
        }

        // Without the monitor, another activator may have got the notification.
        if self.expects_notification
            && self.exits_without_receive == 0
            && swept.monitor.is_some()
            && !swept.is_read()
        {
            self.lost_at = Some(now);
        }
        self.waiting_since = None;
        NextStep::Launch
    }

    /// Nothing shows whether the handler has received. If it has not, the server will never notify again.
    fn judge_unverified(&mut self, handlers: Handlers, now: Instant) -> NextStep {
        if self.has_new_launch(handlers) || self.not_before.is_none() {
            self.launches = handlers.launches;
            self.ended_at = Some(now);
            self.not_before = Some(now + UNVERIFIED.longest(self.unverified));
        }
        if let Some(end) = self.backoff_end(now) {
            return NextStep::PollAgain(end);
        }
        self.unverified = self.unverified.saturating_add(1);
        self.not_before = None;
        NextStep::Launch
    }

    /// Whether a handler was launched whose result has not been evaluated yet.
    pub(super) fn has_new_launch(&self, handlers: Handlers) -> bool {
        handlers.launches > self.launches
    }

    /// The end of the current backoff, if there is one.
    pub(super) fn backoff_end(&self, now: Instant) -> Option<Instant> {
        self.not_before.filter(|end| *end > now)
    }

    /// Records that the queue can be used again.
    pub(super) fn shorten_backoff(&mut self) {
        self.not_before = self.not_before.min(self.ended_at.map(|ended| ended + SHORTENED_PAUSE));
    }

    /// Records that the handlers which have exited so far are not to blame: the queue was disabled, or they have received.
    pub(super) fn discount_exits(&mut self, handlers: Handlers) {
        self.exits_without_receive = 0;
        if !handlers.has_reader() {
            self.launches = handlers.launches;
        }
    }

    /// How many handlers in a row exited and left messages, without any RECEIVE that the login could see.
    pub(super) fn exits_without_receive(&self) -> u32 {
        self.exits_without_receive
    }

    /// Records that messages are being received, so those that a handler has left were another reader's or new.
    pub(super) fn saw_progress(&mut self) {
        self.exits_without_receive = 0;
    }

    /// Records that no notification is missed for the messages that wait now: another activator may have got it, this
    /// one could not act on it, or another warning explains the silence.
    pub(super) fn expect_no_notification(&mut self) {
        self.lost_at = None;
        self.expects_notification = false;
    }

    /// Records how many notifications have arrived so far. A further one shows that they work, however late it is.
    pub(super) fn count_notifications(&mut self, notifications: u64) {
        if std::mem::replace(&mut self.notifications, notifications) != notifications {
            self.expect_no_notification();
        }
    }

    /// Records that no message waits, although a handler may still run.
    pub(super) fn saw_empty_queue(&mut self, now: Instant) {
        self.exits_without_receive = 0;
        self.lost_at.take_if(|at| now >= *at + LOSS_REPORTED);
    }

    /// Whether messages were found for which no notification came.
    pub(super) fn is_lost(&self) -> bool {
        self.lost_at.is_some()
    }

    /// Resets the backoff and the warnings, because no message waits.
    fn rest(&mut self) {
        let Self { launches, ended_at, notifications, .. } = *self;
        *self = Self { launches, ended_at, notifications, expects_notification: true, ..Self::default() };
    }

    /// Our last process has exited. If messages wait, it may have made no progress.
    fn ended(&mut self, swept: &SweepResult, now: Instant) {
        let longest = match swept.monitor {
            // The monitor leaves NOTIFIED only through a RECEIVE, so the handler has not received.
            Some(Some(MonitorState::Notified)) => LONGEST_PAUSE,
            Some(_) => {
                self.exits_without_receive = 0;
                self.not_before = None;
                return;
            }
            None => LONGEST_BLIND_PAUSE,
        };
        let pause = Backoff::new(FIRST_PAUSE, longest).longest(self.exits_without_receive);
        self.exits_without_receive = self.exits_without_receive.saturating_add(1);
        self.not_before = Some(now + pause);
    }
}

impl SweepResult {
    /// Whether messages are waiting. If the login cannot read the queue, a monitor in the NOTIFIED state counts as yes.
    fn waits(&self) -> bool {
        match self.ready {
            Some(ready) => ready,
            None => matches!(self.monitor, Some(Some(MonitorState::Notified))),
        }
    }

    /// Whether any reader, ours or another, is active.
    fn is_read(&self) -> bool {
        matches!(self.monitor, Some(Some(MonitorState::ReceivesOccurring)))
    }
}

#[cfg(test)]
mod tests {
    use super::{
        FIRST_PAUSE, LONGEST_BLIND_PAUSE, LONGEST_PAUSE, LOSS_REPORTED, MissingHandler, NOTIFICATION_TIMEOUT,
        NextStep, READING, SweepResult,
    };
    use crate::activator::monitoring::status::Handlers;
    use crate::client::MonitorState;
    use std::time::{Duration, Instant};

    fn swept(ready: bool, monitor: MonitorState) -> SweepResult {
        SweepResult { ready: Some(ready), monitor: Some(Some(monitor)) }
    }

    fn handlers(running: u32, launches: u64) -> Handlers {
        Handlers { running, launches, ..Handlers::default() }
    }

    /// The state after a poll of an empty queue.
    fn at_rest(now: Instant) -> MissingHandler {
        let mut judge = MissingHandler::default();
        judge.judge(&swept(false, MonitorState::Inactive), handlers(0, 0), now);
        judge
    }

    /// Lets a message wait until polling launches a handler.
    fn launched_by_polling(mut judge: MissingHandler, now: Instant) -> MissingHandler {
        let waits = swept(true, MonitorState::Notified);
        judge.judge(&waits, handlers(0, 0), now);
        assert_eq!(judge.judge(&waits, handlers(0, 0), now + NOTIFICATION_TIMEOUT), NextStep::Launch);
        judge
    }

    #[test]
    fn a_notification_that_was_due_before_the_first_poll_or_during_another_fault_is_not_lost() {
        let now = Instant::now();
        assert!(!launched_by_polling(MissingHandler::default(), now).is_lost());

        let mut judge = at_rest(now);
        judge.expect_no_notification();
        assert!(!launched_by_polling(judge, now).is_lost());
    }

    #[test]
    fn a_loss_ends_with_the_next_notification_or_some_time_after_the_last_message() {
        let now = Instant::now();
        let mut judge = launched_by_polling(at_rest(now), now);
        judge.count_notifications(0);
        judge.saw_empty_queue(now + LOSS_REPORTED);
        assert!(judge.is_lost());

        let mut notified = judge.clone();
        notified.count_notifications(1);
        judge.saw_empty_queue(now + 2 * LOSS_REPORTED);
        assert!(!notified.is_lost() && !judge.is_lost());
    }

    #[test]
    fn without_the_monitor_a_handler_starts_but_no_notification_counts_as_lost() {
        let now = Instant::now();
        let mut judge = at_rest(now);
        let waits = SweepResult { ready: Some(true), monitor: None };
        judge.judge(&waits, handlers(0, 0), now);
        assert_eq!(judge.judge(&waits, handlers(0, 0), now + NOTIFICATION_TIMEOUT), NextStep::Launch);
        assert!(!judge.is_lost());
    }

    #[test]
    fn messages_without_reader_start_a_handler_once_a_notification_would_have_come() {
        let now = Instant::now();
        let (mut judge, lost) = (at_rest(now), swept(true, MonitorState::Notified));
        assert_eq!(judge.judge(&lost, handlers(0, 0), now), NextStep::PollAgain(now + NOTIFICATION_TIMEOUT));
        assert_eq!(judge.judge(&lost, handlers(0, 0), now + NOTIFICATION_TIMEOUT), NextStep::Launch);
        assert!(judge.is_lost());
        assert_eq!(judge.judge(&lost, handlers(1, 1), now + NOTIFICATION_TIMEOUT), NextStep::Fine);
        let empty = swept(false, MonitorState::Inactive);
        assert_eq!(judge.judge(&empty, handlers(0, 1), now + NOTIFICATION_TIMEOUT), NextStep::Fine);
        assert!(!judge.is_lost());
    }

    #[test]
    fn the_servers_own_timer_goes_first_while_somebody_reads() {
        let now = Instant::now();
        let (mut judge, read) = (at_rest(now), swept(true, MonitorState::ReceivesOccurring));
        assert_eq!(judge.judge(&read, handlers(0, 0), now), NextStep::PollAgain(now + READING));
        assert_eq!(judge.judge(&read, handlers(0, 0), now + READING), NextStep::Launch);
        assert!(!judge.is_lost());
    }

    #[test]
    fn whoever_has_taken_over_waits_for_nobody_once() {
        let now = Instant::now();
        let (mut judge, read) = (MissingHandler::new(0, true), swept(true, MonitorState::ReceivesOccurring));
        assert_eq!(judge.judge(&read, handlers(0, 0), now), NextStep::Launch);
        assert_eq!(judge.judge(&read, handlers(0, 0), now), NextStep::PollAgain(now + READING));
    }

    #[test]
    fn a_message_that_came_while_the_last_handler_ended_does_not_wait_for_the_servers_timer() {
        let now = Instant::now();
        let (mut judge, read) = (at_rest(now), swept(true, MonitorState::ReceivesOccurring));
        assert_eq!(judge.judge(&read, handlers(1, 1), now), NextStep::Fine);
        assert_eq!(judge.judge(&read, handlers(0, 1), now), NextStep::PollAgain(now + NOTIFICATION_TIMEOUT));
        assert_eq!(judge.judge(&read, handlers(0, 1), now + NOTIFICATION_TIMEOUT), NextStep::Launch);
        assert_eq!((judge.exits_without_receive(), judge.is_lost()), (0, false));
    }

    #[test]
    fn nothing_is_started_beside_a_process_a_pending_launch_or_a_pause() {
        let now = Instant::now();
        let waits = swept(true, MonitorState::Notified);
        for handlers in [
            Handlers { running: 1, ..Handlers::default() },
            Handlers { pending: true, ..Handlers::default() },
            Handlers { paused: true, ..Handlers::default() },
        ] {
            let mut judge = MissingHandler::default();
            for seconds in 0..100 {
                let at = now + Duration::from_secs(seconds);
                assert_eq!(judge.judge(&waits, handlers, at), NextStep::Fine);
            }
        }
    }

    #[test]
    fn a_handler_that_does_not_receive_is_started_again_after_growing_pauses() {
        let mut now = Instant::now();
        let (mut judge, waits) = (MissingHandler::new(0, false), swept(true, MonitorState::Notified));
        let mut pauses = Vec::new();
        for launches in 1..12 {
            let NextStep::PollAgain(at) = judge.judge(&waits, handlers(0, launches), now) else { panic!() };
            pauses.push(at - now);
            now = at;
            assert_eq!(judge.judge(&waits, handlers(0, launches), now), NextStep::Launch);
            assert_eq!(u64::from(judge.exits_without_receive()), launches);
        }
        assert_eq!(pauses[..3], [FIRST_PAUSE, FIRST_PAUSE * 2, FIRST_PAUSE * 4]);
        assert_eq!(pauses[10], LONGEST_PAUSE);
        // Once a handler receives, the backoff is reset.
        judge.judge(&swept(true, MonitorState::ReceivesOccurring), handlers(0, 12), now);
        assert_eq!((judge.exits_without_receive(), judge.not_before), (0, None));
    }

    #[test]
    fn without_the_right_to_see_the_monitor_pauses_stay_short() {
        let mut now = Instant::now();
        let (mut judge, waits) =
            (MissingHandler::new(0, false), SweepResult { ready: Some(true), monitor: None });
        for launches in 1..20 {
            let NextStep::PollAgain(at) = judge.judge(&waits, handlers(0, launches), now) else { panic!() };
            assert!(at - now <= LONGEST_BLIND_PAUSE);
            now = at;
            assert_eq!(judge.judge(&waits, handlers(0, launches), now), NextStep::Launch);
        }
    }

    #[test]
    fn a_legacy_exit_code_causes_rare_launches_only_if_the_login_sees_nothing() {
        let (mut judge, mut now) = (MissingHandler::default(), Instant::now());
        let exited = |launches| Handlers { has_ignored_exit_code: true, ..handlers(0, launches) };
        for (launches, seconds) in (1..).zip([15, 30, 60, 120, 240, 300]) {
            let due = now + Duration::from_secs(seconds);
            assert_eq!(judge.judge(&SweepResult::default(), exited(launches), now), NextStep::PollAgain(due));
            assert_eq!(judge.judge(&SweepResult::default(), exited(launches), due), NextStep::Launch);
            now = due;
        }
        assert_eq!(judge.judge(&SweepResult::default(), handlers(0, 7), now), NextStep::Fine);
        assert_eq!(judge.judge(&swept(false, MonitorState::Inactive), exited(8), now), NextStep::Fine);
    }

    #[test]
    fn exits_while_the_queue_was_disabled_are_not_held_against_the_handler() {
        let (mut judge, now) = (MissingHandler::default(), Instant::now());
        for launches in 1..5 {
            judge.judge(&swept(true, MonitorState::Notified), handlers(0, launches), now);
        }
        judge.discount_exits(handlers(0, 5));
        judge.judge(&swept(true, MonitorState::Notified), handlers(0, 5), now);
        assert_eq!(judge.exits_without_receive(), 0);
    }

    #[test]
    fn exits_without_a_receive_are_forgotten_when_a_running_handler_has_emptied_the_queue() {
        let (mut judge, now) = (MissingHandler::default(), Instant::now());
        judge.judge(&swept(true, MonitorState::Notified), handlers(0, 1), now);
        assert_eq!(judge.exits_without_receive(), 1);
        judge.saw_empty_queue(now);
        assert_eq!(judge.exits_without_receive(), 0);
    }

    #[test]
    fn a_recovery_shortens_the_backoff() {
        let (mut judge, now) = (MissingHandler::default(), Instant::now());
        for launches in 1..10 {
            judge.judge(&swept(true, MonitorState::Notified), handlers(0, launches), now);
        }
        judge.shorten_backoff();
        assert_eq!(judge.backoff_end(now), Some(now + Duration::from_secs(10)));
    }

    #[test]
    fn a_monitor_that_has_notified_speaks_for_a_queue_that_may_not_be_read() {
        let now = Instant::now();
        let unread = |state| SweepResult { ready: None, monitor: Some(Some(state)) };
        let mut judge = MissingHandler::default();
        assert_eq!(judge.judge(&unread(MonitorState::Inactive), handlers(0, 0), now), NextStep::Fine);
        judge.judge(&unread(MonitorState::Notified), handlers(0, 0), now);
        assert_eq!(
            judge.judge(&unread(MonitorState::Notified), handlers(0, 0), now + NOTIFICATION_TIMEOUT),
            NextStep::Launch
        );
        assert_eq!(
            MissingHandler::default().judge(&SweepResult::default(), handlers(0, 0), now),
            NextStep::Fine
        );
    }
}
