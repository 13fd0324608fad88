//! Scenarios in which a changed configuration meets running workers.

use crate::activator::config::{Config, ConnectionString};
use crate::activator::launch::{LaunchId, Target};
use crate::activator::supervisor::tests::{Bench, config, counting_ids, notice, orders, records};
use crate::activator::supervisor::{Action, Event, FeedEvent, Progress, Supervisor};
use crate::client::report::format::WorkerState;
use crate::client::report::order::Order;
use std::sync::Arc;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

const IDLE: Progress = Progress {
    has_called: false,
    has_handled: false,
    is_retrying: None,
    workers: Some(WorkerState::Running { longest_call: Duration::ZERO }),
};
const FAILING: Progress = Progress { has_called: true, ..IDLE };
const BUSY: Progress = Progress { has_handled: true, ..FAILING };
const STOPPED: Progress = Progress { workers: Some(WorkerState::Stopped), ..IDLE };

const TWO: &str = "min = 2\nmax = 2";
const NEW: &str = "args = ['new']";
const RESTART: &str = "`ssbroker activator restart app0`";

impl Bench {
    /// An application whose first processes have been busy for a while.
    fn with_busy_workers(keys: &str) -> (Self, Vec<LaunchId>) {
        let mut bench = Self::new(&[keys]);
        let workers = bench.notify_and_run("q0");
        assert_eq!(bench.keep_reporting(&workers, BUSY, 5), []);
        (bench, workers)
    }

    fn reload(&mut self, keys: &[&str]) -> Vec<Action> {
        self.handle(Event::Reconfigured { config: config(&[&keys.join("\n")]) })
    }

    fn report(&mut self, launch: LaunchId, progress: Progress) -> Vec<Action> {
        self.handle(Event::Reported { launch, progress })
    }

    /// Lets each of the workers report once a second.
    fn keep_reporting(&mut self, workers: &[LaunchId], progress: Progress, seconds: u32) -> Vec<Action> {
        let mut actions = Vec::new();
        for _ in 0..seconds {
            self.now += SECOND;
            for worker in workers {
                actions.extend(self.report(*worker, progress));
            }
        }
        actions
    }

    /// Lets a worker stop and exit, and returns its successors.
    fn stop_worker(&mut self, worker: LaunchId) -> Vec<LaunchId> {
        self.report(worker, STOPPED);
        let actions = self.exit(worker);
        self.run(&actions)
    }

    /// Changes the arguments of one busy worker that has a free slot beside it. Returns that worker, and the trial.
    fn with_trial(keys: &str) -> (Self, LaunchId, LaunchId) {
        let (mut bench, workers) = Self::with_busy_workers(&format!("max = 2\n{keys}"));
        bench.reload(&["max = 2", keys, NEW]);
        let actions = bench.report(workers[0], BUSY);
        assert_eq!(dismissed(&actions), []);

        let trial = bench.run(&actions)[0];
        (bench, workers[0], trial)
    }
}

fn dismissed(actions: &[Action]) -> Vec<LaunchId> {
    let ordered = |action: &Action| match action {
        Action::Order { launch, order: Some(Order::Finish) } => Some(*launch),
        Action::Terminate { .. } | Action::Kill { .. } => panic!("a process is interrupted: {action:?}"),
        _ => None,
    };
    actions.iter().filter_map(ordered).collect()
}

fn advice(actions: &[Action]) -> Vec<String> {
    records(actions).into_iter().filter(|line| line.contains(RESTART)).collect()
}

#[test]
fn surplus_disabled_and_misdirected_workers_finish_at_once() {
    let other_queue = "on = { database = 'Db', schema = 'dbo', queue = 'other' }";
    let http = "kind = 'http'\nhttp.url = 'http://127.0.0.1/'";
    for (keys, count) in [("max = 1", 1), ("enabled = false", 2), (other_queue, 2), (http, 2)] {
        let (mut bench, workers) = Bench::with_busy_workers(TWO);
        bench.reload(&[keys]);
        assert_eq!(dismissed(&bench.keep_reporting(&workers, BUSY, 5)).len(), count, "{keys}");
    }
}

#[test]
fn the_successor_of_a_misdirected_worker_reads_the_new_queue() {
    let (mut bench, workers) = Bench::with_busy_workers("");
    bench.reload(&["on = { database = 'Db', schema = 'dbo', queue = 'other' }"]);
    assert_eq!(dismissed(&bench.report(workers[0], BUSY)), workers);

    bench.report(workers[0], STOPPED);
    assert_eq!(orders(&bench.exit(workers[0]))[0].target.queue, "other");
}

#[test]
fn a_lower_max_keeps_neither_a_long_call_nor_an_unproven_trial() {
    let (mut bench, workers) = Bench::with_busy_workers(TWO);
    let long_call = Progress { workers: Some(WorkerState::Running { longest_call: 60 * SECOND }), ..IDLE };
    bench.report(workers[0], long_call);
    bench.reload(&["max = 1"]);
    assert_eq!(dismissed(&bench.report(workers[1], BUSY)), [workers[0]]);

    let (mut bench, worker, trial) = Bench::with_trial("");
    bench.report(worker, long_call);
    bench.reload(&["max = 1", NEW]);
    assert_eq!(dismissed(&bench.report(trial, IDLE)), [trial]);
}

#[test]
fn one_worker_makes_room_and_the_others_follow_when_the_trial_has_worked() {
    for kind in ["kind = 'launch'", "kind = 'resident'"] {
        let (mut bench, workers) = Bench::with_busy_workers(&format!("{kind}\nmin = 3\nmax = 3"));
        bench.reload(&[kind, "min = 3\nmax = 3", NEW]);
        let actions = bench.keep_reporting(&workers, BUSY, 5);
        assert_eq!((dismissed(&actions), orders(&actions)), (vec![workers[1]], vec![]));

        let trial = bench.stop_worker(workers[1]);
        assert_eq!(trial.len(), 1);
        assert_eq!(dismissed(&bench.keep_reporting(&trial, BUSY, 3)), []);
        let actions = bench.keep_reporting(&trial, BUSY, 1);
        assert_eq!((dismissed(&actions), advice(&actions)), (vec![workers[0], workers[2]], vec![]));

        assert_eq!([workers[0], workers[2]].map(|worker| bench.stop_worker(worker).len()), [1, 1]);
        assert_eq!(bench.supervisor.counts().next().unwrap().failures, 0);
    }
}

#[test]
fn a_trial_that_finds_no_message_proves_itself_by_waiting_or_by_stopping() {
    for (progress, seconds) in [(IDLE, 4), (STOPPED, 1)] {
        let (mut bench, worker, trial) = Bench::with_trial("");
        assert_eq!(dismissed(&bench.keep_reporting(&[trial], progress, seconds)), [worker]);
    }
}

#[test]
fn a_trial_that_only_fails_proves_nothing_until_it_succeeds() {
    for progress in [FAILING, Progress { is_retrying: Some(true), ..IDLE }] {
        let (mut bench, worker, trial) = Bench::with_trial("");
        let actions = bench.keep_reporting(&[trial], progress, 60);
        assert_eq!((dismissed(&actions).len(), advice(&actions).len()), (0, 1));

        assert_eq!(dismissed(&bench.report(trial, BUSY)), [worker]);
    }
}

#[test]
fn a_broken_command_costs_one_slot_and_a_rollback_costs_no_other() {
    let (mut bench, workers) = Bench::with_busy_workers(TWO);
    bench.reload(&[TWO, NEW]);
    assert_eq!(dismissed(&bench.report(workers[0], BUSY)), [workers[1]]);

    let mut trial = bench.stop_worker(workers[1])[0];
    for _ in 0..5 {
        bench.fail(trial);
        assert_eq!(dismissed(&bench.report(workers[0], BUSY)), []);
        let actions = bench.tick_when_due();
        trial = bench.run(&actions)[0];
    }
    bench.fail(trial);

    let actions = bench.reload(&[TWO]);
    let successor = bench.run(&actions)[0];
    assert_eq!(bench.keep_reporting(&[workers[0], successor], BUSY, 60), []);
}

#[test]
fn a_script_that_hides_a_failed_start_proves_nothing_and_is_tried_again_later() {
    for kind in ["kind = 'launch'", "kind = 'resident'"] {
        let (mut bench, worker, trial) = Bench::with_trial(kind);
        assert_eq!(dismissed(&bench.exit(trial)), []);
        assert_eq!(bench.keep_reporting(&[worker], BUSY, 9), []);

        let actions = bench.keep_reporting(&[worker], BUSY, 1);
        assert_eq!((dismissed(&actions).len(), orders(&actions).len()), (0, 1));
    }
}

#[test]
fn the_only_worker_stays_and_the_log_names_the_restart_once() {
    let (mut bench, workers) = Bench::with_busy_workers("");
    bench.reload(&[NEW]);

    let actions = bench.keep_reporting(&workers, BUSY, 60);
    assert_eq!(actions.len(), 1);
    assert!(advice(&actions)[0].contains("`max = 1`"), "{actions:?}");
}

#[test]
fn other_programs_continue_and_the_log_names_the_restart() {
    for keys in [&[TWO, NEW][..], &["max = 1"], &[TWO, "enabled = false"]] {
        let mut bench = Bench::new(&[TWO]);
        bench.notify_and_run("q0");
        assert_eq!(dismissed(&bench.reload(keys)), []);

        let actions = bench.tick_when_due();
        assert_eq!((actions.len(), advice(&actions).len()), (1, 1), "{keys:?}");
        assert_eq!(bench.supervisor.wake_at(), None);
    }
}

#[test]
fn a_worker_that_was_still_starting_is_not_taken_for_another_program() {
    let mut bench = Bench::new(&["max = 2"]);
    let workers = bench.notify_and_run("q0");
    bench.reload(&["max = 2", NEW]);

    assert_eq!(orders(&bench.report(workers[0], IDLE)).len(), 1);
    assert_eq!(bench.tick_when_due(), []);
}

#[test]
fn only_a_key_that_a_process_keeps_starts_a_trial() {
    let starts_trial = |keys: &str| {
        let (mut bench, workers) = Bench::with_busy_workers("max = 2");
        bench.reload(&["max = 3", keys]);
        !orders(&bench.report(workers[0], BUSY)).is_empty()
    };

    let respelled = "on = { database = 'Db', schema = 'dbo', queue = 'Q0' }";
    for keys in [NEW, "env = { A = 'b' }", "work_dir = '/'", "pass_connection=true", respelled] {
        assert!(starts_trial(keys), "{keys}");
    }
    for keys in ["", "min = 2", "scale = 'backlog'", "timeout = '1m'", "stop_grace = '1s'", "rate = '9/s'"] {
        assert!(!starts_trial(keys), "{keys}");
    }
}

#[test]
fn a_new_password_outdates_only_the_workers_that_were_given_it() {
    for is_passed in [true, false] {
        let keys = format!("max = 2\npass_connection={is_passed}");
        let (mut bench, workers) = Bench::with_busy_workers(&keys);
        let mut changed = Config::clone(&config(&[&keys]));
        changed.notifications[0].connection = ConnectionString::new("server=x;password=new");
        bench.handle(Event::Reconfigured { config: Arc::new(changed) });

        assert_eq!(orders(&bench.report(workers[0], BUSY)).len(), usize::from(is_passed));
    }
}

#[test]
fn an_adopted_worker_is_outdated_if_its_journaled_fingerprint_differs() {
    for (keys, is_journaled, trials) in [(NEW, true, 1), ("", true, 0), (NEW, false, 0)] {
        let (mut bench, workers) = Bench::with_busy_workers("max = 2");
        let launch = workers[0];
        let fingerprint = bench.supervisor.fingerprint(launch).filter(|_| is_journaled);

        bench.supervisor = Supervisor::new(config(&[&format!("max = 2\n{keys}")]), counting_ids(1));
        let target = Target::from(&notice("S", "q0"));
        let (app, service) = ("app0".to_owned(), "//n".to_owned());
        bench.handle(Event::Adopted { launch, app, pid: 7, service, target, fingerprint });
        assert_eq!(orders(&bench.report(launch, BUSY)).len(), trials, "{keys} {is_journaled}");
    }
}

#[test]
fn the_end_of_a_pause_withdraws_only_its_own_orders() {
    let (mut bench, workers) = Bench::with_busy_workers(TWO);
    bench.reload(&["max = 1"]);
    assert_eq!(dismissed(&bench.report(workers[0], BUSY)), [workers[1]]);

    bench.handle(Event::Paused { app: "app0".to_owned() });
    let actions = bench.handle(Event::Resumed { app: "app0".to_owned() });
    assert_eq!(actions[1..], [Action::Order { launch: workers[0], order: None }]);
}

#[test]
fn a_feed_replaces_a_worker_after_its_first_message_or_at_a_restart() {
    for is_restarted in [false, true] {
        let (mut bench, workers) = Bench::with_busy_workers("max = 2");
        bench.reload(&["max = 2\nkind = 'feed'"]);

        let mut actions = if is_restarted {
            bench.handle(FeedEvent::Restart { app: "app0".to_owned() }.into())
        } else {
            let trial = bench.report(workers[0], BUSY);
            let launch = bench.run(&trial)[0];
            bench.handle(FeedEvent::Working { launch }.into())
        };
        actions.extend(bench.report(workers[0], BUSY));
        assert_eq!(dismissed(&actions), workers);
    }
}
