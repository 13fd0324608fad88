//! The launches into a disabled queue: one process at a time, with a backoff of their own.
//!
//! Pure. They are not stopped altogether, because some handlers enable their own queue. Most handlers fail instead,
//! which says nothing about them.

use super::event::Action;
use super::{Stage, Supervisor};
use crate::activator::config::Kind;
use crate::activator::launch::Target;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// How long a queue is treated as disabled on suspicion, if no poll settles that sooner.
const SUSPICION: Duration = Duration::from_secs(3);

/// Whether the queue of one application is disabled.
#[derive(Debug, Default)]
pub(super) struct QueueSwitch {
    /// Whether the queue is enabled, by the listener whose server has it.
    is_enabled: BTreeMap<usize, bool>,
    was_polled: bool,
    /// Until when the queue is suspected to be disabled, unless a poll comes first.
    pub(super) suspected_until: Option<Instant>,
    /// Whether a launch may have started fewer than `min` processes.
    pub(super) is_short: bool,
}

impl QueueSwitch {
    /// Whether the queue is disabled on every server that has it.
    pub(super) fn is_disabled(&self) -> bool {
        !self.is_enabled.is_empty() && self.is_enabled.values().all(|is_enabled| !is_enabled)
    }

    /// Whether the queue is disabled, or suspected to be. Only one process may run then, and its failure does not count.
    pub(super) fn may_be_disabled(&self) -> bool {
        self.is_disabled() || self.suspected_until.is_some()
    }

    /// Forgets what the polls of a listener have seen.
    pub(super) fn forget(&mut self, listener: usize) {
        self.is_enabled.remove(&listener);
    }
}

impl Supervisor {
    /// Forgets which queues are disabled, at a start or a takeover. The stop before it may have disabled a queue, which
    /// is why an application has `reenable`. So such an application gets only one process until its first poll.
    pub(crate) fn await_first_polls(&mut self, now: Instant) {
        for state in &mut self.apps {
            // A reload that changes only `reenable` does not replace `state.app`.
            let configured = self.config.applications.iter().find(|app| app.name == state.app.name);
            let suspected_until = configured.and_then(|app| app.reenable).map(|_| now + SUSPICION);
            state.queue = QueueSwitch { suspected_until, ..QueueSwitch::default() };
            state.resize();
        }
    }

    /// The server has reported that it disabled a queue. The event may be old, so only a poll can confirm that.
    pub(super) fn suspect_queue(&mut self, target: &Target, now: Instant) {
        for state in self.apps.iter_mut().filter(|state| state.reads(target)) {
            state.queue.suspected_until = Some(now + SUSPICION);
            state.resize();
        }
    }

    /// Applies a poll of an application's queue.
    pub(super) fn queue_seen(
        &mut self,
        app: &str,
        listener: usize,
        is_enabled: Option<bool>,
        now: Instant,
        out: &mut Vec<Action>,
    ) {
        let Some(index) = self.named(app) else { return };
        let state = &mut self.apps[index];
        let was_disabled = state.queue.is_disabled();
        let was_polled = state.queue.was_polled;
        state.queue.forget(listener);
        state.queue.is_enabled.extend(is_enabled.map(|is_enabled| (listener, is_enabled)));
        state.queue.was_polled = true;
        state.queue.suspected_until = None;

        if state.queue.is_disabled() && !was_polled {
            // All processes so far were launched into the disabled queue.
            state.policy.forgive();
        } else if was_disabled && is_enabled == Some(true) {
            state.policy.recovered(now);
        }
        self.apply_queue_limit(index, now, out);
    }

    /// Ends the suspicions that no poll has settled in time.
    pub(super) fn end_suspicions(&mut self, now: Instant, out: &mut Vec<Action>) {
        for index in 0..self.apps.len() {
            if self.apps[index].queue.suspected_until.take_if(|until| *until <= now).is_some() {
                self.apply_queue_limit(index, now, out);
            }
        }
    }

    /// Applies or lifts the limit of one process, and launches the processes that it has held back.
    fn apply_queue_limit(&mut self, index: usize, now: Instant, out: &mut Vec<Action>) {
        let state = &mut self.apps[index];
        state.resize();
        let is_short = !state.queue.may_be_disabled() && std::mem::take(&mut state.queue.is_short);
        let is_working =
            state.slots.occupied() > 0 && state.last.is_some() && state.app.kind != Kind::Resident;
        if is_short && is_working && self.stage == Stage::Running && state.is_launchable() {
            let permits = state.slots.fill(state.app.min);
            let permits = self.within_rate(index, permits, now);
            self.launch(index, permits, now, out);
            self.journal_pending(index, out);
        }
        self.act_on_pending(index, now, out);
        self.keep_alive(index, now, out);
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{Bench, config, notice, orders, records};
    use super::super::{Action, Event};
    use crate::activator::config::LogLevel;
    use crate::activator::launch::{LaunchId, Outcome};
    use crate::activator::notification::{Notice, QueueEvent};

    const EIGHT: &str = "min = 8\nmax = 8\nbackoff = { give_up_after = 1 }";

    fn see(bench: &mut Bench, listener: usize, is_enabled: Option<bool>) -> Vec<Action> {
        let event = Event::QueueSeen { app: "app0".to_owned(), listener, is_enabled };
        bench.supervisor.handle(event, bench.now)
    }

    fn end(bench: &mut Bench, launch: LaunchId, code: i32) -> Vec<Action> {
        bench.handle(Event::Launched { launch, pid: 100 });
        bench.handle(Event::Exited { launch, outcome: Outcome::Code(code) })
    }

    #[test]
    fn an_event_about_a_disabled_queue_is_logged_as_a_report_and_not_as_an_error() {
        let mut bench = Bench::new(&[EIGHT]);
        let notice = Notice { event: QueueEvent::QueueDisabled, ..notice("S", "q0") };
        let actions = bench.handle(Event::Notified { listener: 0, notice });

        let Some(Action::Log(record)) = actions.last() else { panic!("{actions:?}") };
        assert_eq!(record.level(), LogLevel::Warn);
        assert!(record.to_string().starts_with("an event reports that"), "{record}");
    }

    #[test]
    fn a_disabled_queue_gets_one_process_at_a_time_whose_failures_only_lengthen_the_backoff() {
        for kind in ["launch", "resident"] {
            let mut bench = Bench::new(&[&format!("kind = \"{kind}\"\n{EIGHT}")]);
            let mut actions = see(&mut bench, 0, Some(false));
            actions.extend(bench.notify("q0"));
            for round in 0..6 {
                let [only] = &orders(&actions)[..] else { panic!("{kind}: {actions:?}") };
                assert!(orders(&end(&mut bench, only.launch, 1)).is_empty());
                let count = bench.supervisor.counts().next().unwrap();
                assert_eq!((count.failures, count.has_given_up), (0, false));
                let pause = count.next_launch.unwrap() - bench.now;
                assert!(pause.as_millis() >= 750 << round, "{pause:?}");
                actions = bench.tick_when_due();
            }
            assert_eq!(orders(&see(&mut bench, 0, Some(true))).len(), 7, "{kind}");

            // The last process was launched before the queue was enabled, and may fail because of that.
            end(&mut bench, orders(&actions)[0].launch, 1);
            assert!(!bench.supervisor.has_given_up(0));
        }
    }

    #[test]
    fn a_handler_that_hides_the_error_is_also_launched_with_backoff_until_the_queue_is_enabled() {
        for (keys, code) in [("", 0), ("legacy = true", 1)] {
            let mut bench = Bench::new(&[keys]);
            see(&mut bench, 0, Some(false));
            let launch = orders(&bench.notify("q0"))[0].launch;
            end(&mut bench, launch, code);
            assert!(orders(&bench.notify("q0")).is_empty(), "{keys}");
            assert_eq!(orders(&see(&mut bench, 0, Some(true))).len(), 1, "{keys}");
        }
    }

    #[test]
    fn failures_before_the_first_poll_are_forgiven_only_if_it_finds_the_queue_disabled() {
        for is_enabled in [true, false] {
            let mut bench = Bench::new(&[EIGHT]);
            let launch = orders(&bench.notify("q0"))[0].launch;
            end(&mut bench, launch, 1);
            see(&mut bench, 0, Some(is_enabled));
            assert_eq!(bench.supervisor.has_given_up(0), is_enabled);
        }
    }

    #[test]
    fn an_application_with_reenable_gets_min_processes_after_the_first_poll_or_without_one() {
        for (poll, further) in [(Some(true), 7), (Some(false), 0), (None, 7)] {
            let mut bench = Bench::new(&[&format!("{EIGHT}\nreenable = {{}}")]);
            bench.supervisor.await_first_polls(bench.now);
            assert_eq!(bench.notify_and_run("q0").len(), 1);
            let actions = if poll.is_some() { see(&mut bench, 0, poll) } else { bench.tick_when_due() };
            assert_eq!(orders(&actions).len(), further, "{poll:?}");
        }
    }

    #[test]
    fn the_event_of_the_server_explains_failures_only_briefly_unless_a_poll_confirms_it() {
        let mut bench = Bench::new(&[EIGHT]);
        see(&mut bench, 0, Some(true));
        let launches = bench.notify_and_run("q0");
        let notice = Notice { event: QueueEvent::QueueDisabled, ..notice("S", "q0") };
        bench.handle(Event::Notified { listener: 0, notice });
        bench.handle(Event::Exited { launch: launches[0], outcome: Outcome::Code(1) });
        assert!(!bench.supervisor.has_given_up(0));

        assert_eq!(orders(&bench.tick_when_due()).len(), 1);
        bench.handle(Event::Exited { launch: launches[1], outcome: Outcome::Code(1) });
        assert!(bench.supervisor.has_given_up(0));
    }

    #[test]
    fn the_log_shows_no_limit_below_the_processes_from_before_the_queue_was_disabled() {
        let mut bench = Bench::new(&[EIGHT]);
        let launch = orders(&bench.notify("q0"))[0].launch;
        see(&mut bench, 0, Some(false));

        let mut actions = bench.handle(Event::Launched { launch, pid: 100 });
        actions.extend(bench.notify("q0"));
        let log = records(&actions).join("\n");
        assert!(log.contains("8 of 8 running") && log.contains("runs 8 of 8"), "{log}");
    }

    #[test]
    fn a_takeover_follows_a_reload_that_has_only_added_or_removed_reenable() {
        let reenabling = format!("{EIGHT}\nreenable = {{}}");
        for (before, after, launches) in [(EIGHT, reenabling.as_str(), 1), (reenabling.as_str(), EIGHT, 8)] {
            let mut bench = Bench::new(&[before]);
            bench.handle(Event::Reconfigured { config: config(&[after]) });
            bench.supervisor.await_first_polls(bench.now);
            assert_eq!(orders(&bench.notify("q0")).len(), launches, "{after}");
        }
    }

    #[test]
    fn a_queue_that_is_enabled_on_another_server_or_no_longer_read_limits_nothing() {
        let mut bench = Bench::new(&[EIGHT]);
        see(&mut bench, 0, Some(false));
        see(&mut bench, 1, Some(true));
        assert_eq!(orders(&bench.notify("q0")).len(), 8);

        let mut bench = Bench::new(&[EIGHT]);
        see(&mut bench, 0, Some(false));
        let other = format!("{EIGHT}\non = {{ database = \"Db\", schema = \"dbo\", queue = \"other\" }}");
        bench.handle(Event::Reconfigured { config: config(&[&other]) });
        assert_eq!(orders(&bench.notify("other")).len(), 8);
    }
}
