//! What the reports of workers change: the backoff, the verdict on an exit, the time limits, a pause, and the count after
//! a cold start.

use super::Progress;
use crate::activator::launch::{LaunchId, Outcome, Target, WorkerEnd};
use crate::activator::supervisor::tests::{Bench, adopted, id, notice, orders};
use crate::activator::supervisor::{Action, Event, FeedEvent, Record};
use crate::client::report::format::WorkerState;
use crate::client::report::order::Order;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_millis(500);

const STARTED: Progress =
    Progress { has_called: false, has_handled: false, is_retrying: None, workers: None };
const CALLED: Progress = Progress { has_called: true, ..STARTED };
const HANDLED: Progress = Progress { has_handled: true, ..STARTED };

const IDLE: WorkerState = WorkerState::Running { longest_call: Duration::ZERO };

impl Bench {
    fn hear(&mut self, launch: LaunchId, progress: Progress) {
        self.supervisor.handle(Event::Reported { launch, progress }, self.now);
    }

    fn hear_state(&mut self, launch: LaunchId, state: WorkerState) {
        self.hear(launch, Progress { workers: Some(state), ..STARTED });
    }

    /// Ends a process, and returns what its report says about that.
    fn end(&mut self, launch: LaunchId, outcome: Outcome) -> Option<WorkerEnd> {
        let actions = self.handle(Event::Exited { launch, outcome });
        let Some(Action::Log(Record::Exited { worker, .. })) = actions.first() else { panic!("{actions:?}") };
        *worker
    }

    /// Lets a worker and its successors crash in their handlers this many times, and returns the last successor.
    fn crash_in_handlers(&mut self, mut launch: LaunchId, times: u32) -> LaunchId {
        for _ in 0..times {
            self.hear(launch, CALLED);
            self.fail(launch);
            let actions = self.tick_when_due();
            launch = self.run(&actions)[0];
        }
        launch
    }

    /// Lets a worker exit with 0 without a call.
    fn exit_idle(&mut self, launch: LaunchId) {
        self.hear(launch, STARTED);
        self.exit(launch);
    }

    fn reported_failures(&self) -> u32 {
        self.supervisor.counts().next().unwrap().failures
    }

    fn has_count_request(&mut self) -> bool {
        self.supervisor.take_count_request().is_some()
    }
}

#[test]
fn a_worker_that_has_handled_a_message_gets_the_first_pause_after_a_crash_or_a_timeout() {
    for times_out in [false, true] {
        let mut bench = Bench::new(&["timeout = '3s'\nbackoff = { give_up_after = 3 }"]);
        let mut launch = bench.notify_and_run("q0")[0];
        for _ in 0..5 {
            bench.hear(launch, HANDLED);
            if times_out {
                bench.tick_when_due();
                bench.exit(launch);
            } else {
                bench.fail(launch);
            }

            assert_eq!(bench.supervisor.wake_at(), Some(bench.now + SECOND));
            let actions = bench.tick_when_due();
            launch = bench.run(&actions)[0];
        }

        bench.fail(launch);
        assert_eq!(bench.supervisor.wake_at(), Some(bench.now + 2 * SECOND), "this one has handled nothing");
    }
}

#[test]
fn every_crash_after_a_call_counts_towards_giving_up_but_only_every_third_doubles_the_pause() {
    let mut bench = Bench::new(&["backoff = { give_up_after = 6 }"]);
    let mut launch = bench.notify_and_run("q0")[0];
    for seconds in [1, 1, 1, 2, 2] {
        bench.hear(launch, CALLED);
        bench.fail(launch);
        assert_eq!(bench.supervisor.wake_at(), Some(bench.now + seconds * SECOND));

        let actions = bench.tick_when_due();
        launch = bench.run(&actions)[0];
    }

    bench.hear(launch, CALLED);
    bench.fail(launch);
    assert!(bench.supervisor.has_given_up(0));
}

#[test]
fn the_crash_of_a_worker_that_has_handled_a_message_shortens_the_pause_of_others() {
    let mut bench = Bench::new(&["min = 2\nmax = 2"]);
    let [worker, mut other] = bench.notify_and_run("q0")[..] else { panic!("two are launched") };
    bench.hear(worker, HANDLED);
    for _ in 0..4 {
        bench.fail(other);
        let actions = bench.tick_when_due();
        other = bench.run(&actions)[0];
    }
    bench.fail(other);
    assert_eq!(bench.supervisor.wake_at(), Some(bench.now + 16 * SECOND));

    bench.fail(worker);
    assert_eq!(bench.supervisor.wake_at(), Some(bench.now + SECOND));
}

#[test]
fn an_idle_exit_keeps_the_crashes_and_ends_the_warning_only_if_one_message_explains_them() {
    let mut bench = Bench::new(&[""]);
    let first = bench.notify_and_run("q0")[0];
    let successor = bench.crash_in_handlers(first, 3);
    assert_eq!(bench.reported_failures(), 3);
    bench.exit_idle(successor);
    assert_eq!(bench.reported_failures(), 0);

    let next = bench.notify_and_run("q0")[0];
    let successor = bench.crash_in_handlers(next, 1);
    bench.exit_idle(successor);
    assert_eq!(bench.reported_failures(), 4);
}

#[test]
fn a_further_success_of_an_older_process_lets_the_next_exit_reset_the_failures() {
    for succeeds_again in [true, false] {
        let mut bench = Bench::new(&["min = 2\nmax = 2"]);
        let [older, other] = bench.notify_and_run("q0")[..] else { panic!("two are launched") };
        bench.hear(older, HANDLED);
        let successor = bench.crash_in_handlers(other, 4);

        if succeeds_again {
            bench.hear(older, HANDLED);
        }
        assert_eq!(bench.reported_failures(), 4);

        bench.exit_idle(successor);
        assert_eq!(bench.reported_failures(), if succeeds_again { 0 } else { 4 });
    }
}

#[test]
fn an_exit_with_zero_resets_the_failures_if_its_program_does_not_report_or_none_has_followed_a_call() {
    let mut bench = Bench::new(&[""]);
    let first = bench.notify_and_run("q0")[0];
    let without_report = bench.crash_in_handlers(first, 4);
    bench.exit(without_report);
    assert_eq!(bench.reported_failures(), 0);

    let mut launch = bench.notify_and_run("q0")[0];
    for _ in 0..4 {
        bench.fail(launch);
        let actions = bench.tick_when_due();
        launch = bench.run(&actions)[0];
    }
    bench.exit_idle(launch);
    assert_eq!(bench.reported_failures(), 0);
}

#[test]
fn a_cold_start_requests_one_count_once_a_worker_has_succeeded_and_is_still_busy() {
    let mut bench = Bench::new(&["scale = 'backlog'\nmin = 2\nmax = 8"]);
    for _ in 0..2 {
        let [first, second] = bench.notify_and_run("q0")[..] else { panic!("two are launched") };
        bench.hear(first, Progress { has_handled: true, ..CALLED });
        bench.hear(second, CALLED);
        assert!(!bench.has_count_request(), "a small burst may be over");

        bench.now += POLL;
        bench.hear(second, CALLED);
        assert!(!bench.has_count_request(), "a call is no success");
        bench.hear(first, HANDLED);
        assert!(bench.has_count_request());

        for launch in [first, second] {
            bench.hear(launch, HANDLED);
            assert!(!bench.has_count_request(), "this start has had its count");
            bench.exit(launch);
        }
    }
}

#[test]
fn a_cold_start_requests_no_count_at_max_or_without_the_key() {
    for keys in ["scale = 'backlog'\nmax = 1", "max = 8"] {
        let mut bench = Bench::new(&[keys]);
        let launch = bench.notify_and_run("q0")[0];
        bench.hear(launch, CALLED);
        bench.now += POLL;
        bench.hear(launch, HANDLED);
        assert!(!bench.has_count_request(), "{keys}");
    }
}

#[test]
fn a_process_has_timed_out_only_if_a_limit_is_the_first_reason_to_stop_it() {
    let launch = id(1);
    let hang = Event::Unfit { launch, reason: "it hangs".to_owned() };
    let restart = FeedEvent::Restart { app: "app0".to_owned() };
    let stops: [(Event, bool); 4] =
        [(Event::Tick, true), (hang, true), (restart.into(), false), (Event::ShutdownRequested, false)];

    for (stop, has_timed_out) in stops {
        let mut bench = Bench::new(&["timeout = '3s'"]);
        assert_eq!(bench.notify_and_run("q0"), [launch]);
        bench.supervisor.handle(stop.clone(), bench.now);

        // The timeout passes during the grace period.
        bench.now += 3 * SECOND;
        bench.handle(Event::Tick);
        assert_eq!(bench.supervisor.has_timed_out(launch), has_timed_out, "{stop:?}");
    }
}

#[test]
fn an_exit_with_zero_is_a_failure_unless_the_worker_has_reported_its_stop() {
    for (state, has_failed) in [(IDLE, true), (WorkerState::Broke, true), (WorkerState::Stopped, false)] {
        let mut bench = Bench::new(&[""]);
        let launch = bench.notify_and_run("q0")[0];
        bench.hear_state(launch, state);

        assert_eq!(bench.end(launch, Outcome::Code(0)), has_failed.then_some(WorkerEnd::Failed));
        assert_eq!(bench.reported_failures(), u32::from(has_failed), "{state:?}");
    }
}

#[test]
fn the_report_shows_the_crash_of_an_adopted_worker() {
    let mut bench = Bench::new(&[""]);
    bench.handle(adopted(id(9), "app0", 7));
    bench.hear_state(id(9), IDLE);

    assert_eq!(bench.end(id(9), Outcome::Unknown), Some(WorkerEnd::Failed));
    assert_eq!(bench.reported_failures(), 1);
}

#[test]
fn a_process_that_outlives_its_worker_is_stopped_only_for_waiting_messages() {
    for (state, end) in [(WorkerState::Stopped, WorkerEnd::Stopped), (WorkerState::Broke, WorkerEnd::Failed)]
    {
        let mut bench = Bench::new(&["stop_grace = '5s'"]);
        let launch = bench.notify_and_run("q0")[0];
        bench.hear_state(launch, state);
        assert_eq!(bench.supervisor.wake_at(), None);

        bench.notify("q0");
        assert_eq!(bench.supervisor.wake_at(), Some(bench.now + 5 * SECOND));
        assert!(bench.tick_when_due().contains(&Action::Terminate { launch, pid: 100 }));

        assert_eq!(bench.end(launch, Outcome::Signal(9)), Some(end));
        assert_eq!(bench.reported_failures(), u32::from(end == WorkerEnd::Failed));
    }
}

#[test]
fn polling_launches_beside_a_process_whose_worker_has_stopped() {
    let mut bench = Bench::new(&["max = 2"]);
    let launch = bench.notify_and_run("q0")[0];
    let due = || Event::from(FeedEvent::Due { listener: 0, target: Target::from(&notice("S", "q0")) });

    bench.hear_state(launch, IDLE);
    assert_eq!(orders(&bench.handle(due())).len(), 0);
    bench.hear_state(launch, WorkerState::Stopped);
    assert_eq!(orders(&bench.handle(due())).len(), 1);
}

#[test]
fn the_timeout_limits_each_call_of_a_worker_and_its_silence() {
    for is_silent in [false, true] {
        let mut bench = Bench::new(&["timeout = '10s'"]);
        let launch = bench.notify_and_run("q0")[0];
        for _ in 0..5 {
            bench.now += 9 * SECOND;
            bench.hear_state(launch, WorkerState::Running { longest_call: 9 * SECOND });
            assert_eq!(bench.supervisor.wake_at(), Some(bench.now + 12 * SECOND));
        }
        if !is_silent {
            bench.hear_state(launch, WorkerState::Running { longest_call: 10 * SECOND });
            assert_eq!(bench.supervisor.wake_at(), Some(bench.now));
        }

        bench.tick_when_due();
        assert_eq!(bench.supervisor.order_for_time_limit(launch), Some(Order::Overdue(10 * SECOND)));
    }
}

#[test]
fn a_worker_that_hangs_learns_the_limit() {
    let mut bench = Bench::new(&["hang = { after = '40s', end = true }"]);
    let launch = bench.notify_and_run("q0")[0];
    bench.hear(launch, Progress { workers: Some(IDLE), ..CALLED });

    bench.handle(Event::Unfit { launch, reason: "it hangs".to_owned() });
    assert_eq!(bench.supervisor.order_for_time_limit(launch), Some(Order::Overdue(40 * SECOND)));
}

#[test]
fn a_pause_reaches_a_worker_that_is_just_starting() {
    let mut bench = Bench::new(&[""]);
    let launch = orders(&bench.notify("q0"))[0].launch;
    bench.handle(Event::Paused { app: "app0".to_owned() });

    let actions = bench.handle(Event::Launched { launch, pid: 100 });
    assert!(actions.contains(&Action::Order { launch, order: Some(Order::Finish) }), "{actions:?}");
}

#[test]
fn a_pause_orders_even_an_adopted_worker_to_finish_and_its_exit_is_no_failure() {
    let mut bench = Bench::new(&["kind = 'resident'"]);
    let launch = id(9);
    bench.handle(Event::Paused { app: "app0".to_owned() });

    let actions = bench.handle(adopted(launch, "app0", 7));
    assert_eq!(actions[1..], [Action::Order { launch, order: Some(Order::Finish) }]);
    let actions = bench.handle(Event::Resumed { app: "app0".to_owned() });
    assert_eq!(actions[1..], [Action::Order { launch, order: None }]);

    bench.hear_state(launch, WorkerState::Stopped);
    assert_eq!(orders(&bench.exit(launch)).len(), 1);
    assert_eq!(bench.reported_failures(), 0);
}
