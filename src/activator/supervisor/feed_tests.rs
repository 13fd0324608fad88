//! Tests of how the supervisor treats feed-mode handlers.

use super::super::tests::{Bench, config, notice, orders};
use super::super::{Action, Event, FeedEvent};
use crate::activator::launch::{LaunchId, Outcome, Target};

const FEED: &str = "kind = \"feed\"\nmax = 6";

impl Bench {
    fn feed_event(&mut self, event: FeedEvent) -> Vec<Action> {
        self.supervisor.handle_feed_event(event, self.now)
    }

    /// Reports the launches among these actions as running.
    fn start_all(&mut self, actions: &[Action]) -> Vec<LaunchId> {
        let launches: Vec<_> = orders(actions).iter().map(|order| order.launch).collect();
        launches.iter().for_each(|launch| drop(self.handle(Event::Launched { launch: *launch, pid: 100 })));
        launches
    }

    fn crash(&mut self, launch: LaunchId) -> Vec<Action> {
        self.handle(Event::Unfit { launch, reason: "it has ended".to_owned() });
        self.handle(Event::Exited { launch, outcome: Outcome::Code(1) })
    }

    fn backlog(&mut self, wanted: u32) -> usize {
        let target = Target::from(&notice("S", "q0"));
        orders(&self.feed_event(FeedEvent::Backlog { listener: 0, target, wanted })).len()
    }

    fn failures(&self) -> u32 {
        self.supervisor.counts().next().unwrap().failures
    }
}

fn stopped(actions: &[Action]) -> usize {
    actions.iter().filter(|action| matches!(action, Action::Terminate { .. })).count()
}

#[test]
fn only_a_crash_before_the_first_message_backs_off_and_a_message_ends_the_series() {
    let mut bench = Bench::new(&[FEED]);
    let mut launch = bench.notify_and_run("q0")[0];
    for failures in 1..=3 {
        assert!(orders(&bench.crash(launch)).is_empty());
        assert_eq!(bench.failures(), failures);
        let actions = bench.tick_when_due();
        launch = bench.start_all(&actions)[0];
    }
    for _ in 0..3 {
        bench.feed_event(FeedEvent::Working { launch });
        assert_eq!(bench.failures(), 0);
        let actions = bench.crash(launch);
        launch = bench.start_all(&actions)[0];
        assert_eq!(bench.failures(), 0);
    }
}

#[test]
fn a_handler_whose_feed_has_finished_cannot_fail_and_is_replaced_only_if_needed() {
    for needs_successor in [false, true] {
        let mut bench = Bench::new(&[FEED]);
        let launch = bench.notify_and_run("q0")[0];
        bench.feed_event(FeedEvent::Finished { launch, needs_successor });
        assert_eq!(orders(&bench.crash(launch)).len(), usize::from(needs_successor));
        assert_eq!((bench.failures(), bench.supervisor.wake_at()), (0, None));
    }
}

#[test]
fn a_restart_replaces_every_handler_without_a_deadline_including_one_that_is_starting() {
    let mut bench = Bench::new(&[FEED]);
    let mut old = [bench.notify_and_run("q0"), bench.notify_and_run("q0")].concat();
    let starting = orders(&bench.notify("q0"))[0].launch;
    assert_eq!(stopped(&bench.feed_event(FeedEvent::Restart { app: "app0".to_owned() })), 2);
    assert_eq!(stopped(&bench.handle(Event::Launched { launch: starting, pid: 100 })), 1);
    assert_eq!(bench.supervisor.wake_at(), None);
    old.push(starting);
    for launch in old {
        assert_eq!(orders(&bench.exit(launch)).len(), 1);
    }
}

#[test]
fn a_restart_ends_the_backoff_of_the_old_code() {
    let mut bench = Bench::new(&[FEED]);
    let launch = bench.notify_and_run("q0")[0];
    bench.crash(launch);
    assert_eq!(orders(&bench.feed_event(FeedEvent::Restart { app: "app0".to_owned() })).len(), 1);
}

#[test]
fn a_reload_replaces_feeds_if_it_changes_what_a_running_handler_has() {
    for (keys, is_replaced) in [
        ("args = [\"v2\"]", true),
        ("env = { RELEASE = \"2\" }", true),
        ("work_dir = \"/v2\"", true),
        ("feed.attempts = 9", true),
        ("min = 2", false),
        ("rate = \"1/s\"", false),
    ] {
        let mut bench = Bench::new(&[FEED]);
        bench.notify_and_run("q0");
        let actions = bench.handle(Event::Reconfigured { config: config(&[&format!("{FEED}\n{keys}")]) });
        assert_eq!(stopped(&actions), usize::from(is_replaced), "{keys}");
    }
    let mut bench = Bench::new(&[""]);
    bench.notify_and_run("q0");
    assert_eq!(stopped(&bench.handle(Event::Reconfigured { config: config(&["args = [\"v2\"]"]) })), 0);
}

#[test]
fn a_backlog_starts_handlers_within_max_the_rate_a_pause_and_the_backoff() {
    let mut bench = Bench::new(&[FEED]);
    bench.notify_and_run("q0");
    assert_eq!([2, 2, 4, 8, 12].map(|wanted| bench.backlog(wanted)), [1, 0, 2, 2, 0]);

    let mut bench = Bench::new(&[&format!("{FEED}\nrate = \"3/s\"")]);
    assert_eq!(bench.backlog(6), 3);

    let mut bench = Bench::new(&[FEED]);
    bench.handle(Event::Paused { app: "app0".to_owned() });
    assert_eq!(bench.backlog(2), 0);

    let mut bench = Bench::new(&[FEED]);
    let launch = bench.notify_and_run("q0")[0];
    bench.crash(launch);
    assert_eq!(bench.backlog(2), 0);
}

#[test]
fn a_lower_max_and_disabling_stop_the_surplus_feeds_including_one_that_is_starting() {
    let mut bench = Bench::new(&[FEED]);
    (0..3).for_each(|_| drop(bench.notify_and_run("q0")));
    let starting = orders(&bench.notify("q0"))[0].launch;
    let reload = |keys: &str| Event::Reconfigured { config: config(&[&format!("kind = \"feed\"\n{keys}")]) };
    assert_eq!(stopped(&bench.handle(reload("max = 2"))), 1);
    assert_eq!(stopped(&bench.handle(Event::Launched { launch: starting, pid: 100 })), 1);
    assert_eq!(stopped(&bench.handle(reload("max = 2\nenabled = false"))), 2);
    assert_eq!(bench.supervisor.wake_at(), None);
}

#[test]
fn the_settings_of_a_queue_limit_its_launches_and_a_pause_stops_its_feeds() {
    let mut bench = Bench::new(&[&format!("{FEED}\njobs = true")]);
    let app = bench.supervisor.counts().next().unwrap().app.to_owned();
    let limit = |bench: &mut Bench, limit| bench.feed_event(FeedEvent::JobLimit { app: app.clone(), limit });
    let launch = bench.notify_and_run("q0")[0];
    limit(&mut bench, Some(1));
    assert_eq!(bench.backlog(6), 0);

    assert_eq!(stopped(&limit(&mut bench, Some(0))), 1);
    assert!(orders(&bench.handle(Event::Exited { launch, outcome: Outcome::Code(0) })).is_empty());
    assert!(bench.notify_and_run("q0").is_empty());

    assert_eq!(orders(&limit(&mut bench, Some(3))).len(), 1);
    assert_eq!(bench.backlog(6), 2);
    limit(&mut bench, None);
    assert_eq!(bench.backlog(6), 3);
}
