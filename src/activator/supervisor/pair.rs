//! How an activator of an active/standby pair becomes active, and returns to standby.
//!
//! Pure. The module `pair` of the activator decides which one is active.

use super::event::Action;
use super::state::EndReason;
use super::{Stage, Supervisor};
use crate::activator::launch::LaunchId;
use std::time::Instant;

impl Supervisor {
    /// Makes this activator the active one. It starts listening, and launches pending and resident processes. As after
    /// a restart, earlier failures are forgotten.
    pub(crate) fn take_turn(&mut self, now: Instant) -> Vec<Action> {
        let mut actions = Vec::new();
        if self.stage == Stage::StandingBy {
            self.stage = Stage::Running;
            self.forget_watch_inspections();
            for state in &mut self.apps {
                state.policy.forgive();
                state.last_failure = None;
            }
            let services = self.config.notifications.iter().enumerate();
            let enabled = services.filter(|(_, service)| service.enabled);
            actions.extend(enabled.map(|(listener, _)| Action::Listen { listener }));
            self.await_first_polls(now);
            self.act_on_waiting(now, &mut actions);
        }
        actions
    }

    /// Returns to standby, because the peer may become active. It stops listening and launching, and kills the
    /// running processes. A process that is still starting is killed when its start is reported.
    pub(crate) fn give_up_turn(&mut self, now: Instant) -> Vec<Action> {
        let mut actions = Vec::new();
        if self.stage == Stage::Running {
            self.stage = Stage::StandingBy;
            let listeners = 0..self.config.notifications.len();
            actions.extend(listeners.map(|listener| Action::StopListening { listener }));
        }
        for launch in self.ids_of_launches() {
            self.end_at_once(launch, now, &mut actions);
        }
        actions
    }

    /// Kills a process that the peer may already have replaced. That does not count as a failure of the process.
    pub(super) fn end_at_once(&mut self, id: LaunchId, now: Instant, out: &mut Vec<Action>) {
        if let Some(launch) = self.launches.get_mut(&id) {
            launch.ending.get_or_insert(EndReason::Asked);
        }
        self.kill(id, now, out);
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{config, counting_ids, notice};
    use super::super::tests::adopted;
    use super::super::{Action, Event, Supervisor};
    use crate::activator::config::{Config, PairSettings};
    use crate::activator::launch::{LaunchId, Outcome, Source, Target};
    use std::sync::Arc;
    use std::time::{Duration, Instant};

    fn paired(apps: &[&str]) -> Arc<Config> {
        let pair = PairSettings { lease: "//n".to_owned(), takeover: Duration::from_secs(3) };
        Arc::new(Config { pair: Some(pair), ..Config::clone(&config(apps)) })
    }

    /// The actions as text, without the log records.
    fn asked(actions: &[Action]) -> Vec<String> {
        let word = |action: &Action| match action {
            Action::Launch(order) => Some(format!("launch {}", order.app.name)),
            Action::Remember { app, .. } => Some(format!("remember {app}")),
            Action::Kill { pid, .. } => Some(format!("kill {pid}")),
            Action::Terminate { pid, .. } => Some(format!("terminate {pid}")),
            Action::Listen { listener } => Some(format!("listen {listener}")),
            Action::StopListening { listener } => Some(format!("stop listening {listener}")),
            Action::Stop => Some("stop".to_owned()),
            Action::Forget { .. } | Action::Order { .. } | Action::UseConfig(_) | Action::Log(_) => None,
        };
        actions.iter().filter_map(word).collect()
    }

    fn launches(actions: &[Action]) -> Vec<LaunchId> {
        let launch = |action: &Action| match action {
            Action::Launch(order) => Some(order.launch),
            _ => None,
        };
        actions.iter().filter_map(launch).collect()
    }

    #[test]
    fn nothing_is_launched_before_its_turn_and_what_waits_is_then() {
        let now = Instant::now();
        let mut one = Supervisor::new(paired(&["", "kind = \"resident\""]), counting_ids(0));
        assert_eq!(asked(&one.handle(Event::Started, now)), [""; 0]);
        let Source { listener, target } = Source { listener: 0, target: Target::from(&notice("S", "q0")) };
        let kept = one.handle(Event::Remembered { app: "app0".to_owned(), listener, target }, now);
        assert_eq!(asked(&kept), ["remember app0"]);
        assert_eq!(one.wake_at(), None);
        let changed = one.handle(Event::Reconfigured { config: paired(&["", "", ""]) }, now);
        assert_eq!(asked(&changed), [""; 0], "it is taken over all the same");
        let back = one.handle(Event::Reconfigured { config: paired(&["", "kind = \"resident\""]) }, now);
        assert_eq!(asked(&back), [""; 0]);
        assert_eq!(asked(&one.take_turn(now)), ["listen 0", "launch app0", "launch app1"]);
        assert_eq!(asked(&one.take_turn(now)), [""; 0]);
    }

    #[test]
    fn whoever_gives_up_its_turn_kills_everything_and_does_not_hold_it_against_anybody() {
        let now = Instant::now();
        let mut one = Supervisor::new(paired(&["max = 2"]), counting_ids(0));
        one.take_turn(now);
        let notified = || Event::Notified { listener: 0, notice: notice("S", "q0") };
        let mut of = launches(&one.handle(notified(), now));
        one.handle(Event::Launched { launch: of[0], pid: 7 }, now);
        of.extend(launches(&one.handle(notified(), now)));
        assert_eq!(asked(&one.give_up_turn(now)), ["stop listening 0", "kill 7"]);
        let late = one.handle(Event::Launched { launch: of[1], pid: 8 }, now);
        assert_eq!(asked(&late), ["kill 8"], "it was being started");
        for launch in of {
            let ended = one.handle(Event::Exited { launch, outcome: Outcome::Signal(9) }, now);
            assert_eq!(asked(&ended), ["remember app0"], "it may not have received anything");
        }
        assert_eq!(asked(&one.take_turn(now)), ["listen 0", "launch app0"], "without a pause");
    }

    #[test]
    fn the_failures_of_an_earlier_turn_do_not_hold_up_the_next_one() {
        let now = Instant::now();
        let mut one = Supervisor::new(paired(&["backoff = { give_up_after = 1 }"]), counting_ids(0));
        one.take_turn(now);
        let of = launches(&one.handle(Event::Notified { listener: 0, notice: notice("S", "q0") }, now));
        one.handle(Event::LaunchFailed { launch: of[0], reason: "no program".to_owned(), image: None }, now);
        assert!(one.has_given_up(0));
        one.give_up_turn(now);
        assert_eq!(asked(&one.take_turn(now)), ["listen 0", "launch app0"]);
    }

    #[test]
    fn what_an_earlier_daemon_left_is_killed_and_a_stop_needs_no_turn() {
        let now = Instant::now();
        let mut one = Supervisor::new(paired(&[""]), counting_ids(0));
        let launch = LaunchId::from_u128(9);
        let left = one.handle(adopted(launch, "app0", 7), now);
        assert_eq!(asked(&left), ["kill 7"]);
        one.handle(Event::Exited { launch, outcome: Outcome::Unknown }, now);
        assert_eq!(asked(&one.handle(Event::ShutdownRequested, now)), ["stop"]);
    }

    #[test]
    fn a_turn_that_is_lost_in_a_stop_ends_the_grace() {
        let now = Instant::now();
        let mut one = Supervisor::new(paired(&[""]), counting_ids(0));
        one.take_turn(now);
        let of = launches(&one.handle(Event::Notified { listener: 0, notice: notice("S", "q0") }, now));
        one.handle(Event::Launched { launch: of[0], pid: 7 }, now);
        assert_eq!(asked(&one.handle(Event::ShutdownRequested, now)), ["terminate 7"]);
        assert_eq!(asked(&one.give_up_turn(now)), ["kill 7"]);
        assert_eq!(asked(&one.take_turn(now)), [""; 0]);
        let ended = one.handle(Event::Exited { launch: of[0], outcome: Outcome::Signal(9) }, now);
        assert_eq!(asked(&ended), ["remember app0", "stop"]);
    }
}
