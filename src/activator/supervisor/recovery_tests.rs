//! Launches after an outage, a legacy handler's exit, a rename and an adoption.

use super::tests::{Bench, config, id, notice, orders, records};
use super::{Action, Event};
use crate::activator::launch::{LaunchId, Outcome, Target};
use std::sync::Arc;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);
const LONG_PAUSE: &str = "backoff = { first = \"4m\" }";

fn fail(bench: &mut Bench, launch: LaunchId) -> Vec<Action> {
    bench.handle(Event::Exited { launch, outcome: Outcome::Code(1) })
}

fn recover(bench: &mut Bench) -> Vec<Action> {
    bench.supervisor.handle(Event::Recovered { app: "app0".to_owned() }, bench.now)
}

fn rename(bench: &mut Bench, keys: &str, name: &str) -> Vec<Action> {
    let mut config = config(&[keys]);
    name.clone_into(&mut Arc::make_mut(&mut Arc::make_mut(&mut config).applications[0]).name);
    bench.handle(Event::Reconfigured { config })
}

#[test]
fn a_recovery_ends_a_pause_but_does_not_restart_a_stopped_application() {
    for (keys, launches) in [(LONG_PAUSE, 1), ("backoff = { give_up_after = 1 }", 0)] {
        let mut bench = Bench::new(&[keys]);
        let launch = bench.notify_and_run("q0")[0];
        fail(&mut bench, launch);
        assert_eq!(orders(&recover(&mut bench)).len(), launches, "{keys}");
    }
}

#[test]
fn a_handler_that_notices_the_outage_late_causes_no_pause() {
    for (seconds, launches) in [(10, 1), (100, 0)] {
        let mut bench = Bench::new(&[LONG_PAUSE]);
        let launch = bench.notify_and_run("q0")[0];
        bench.now += SECOND;
        recover(&mut bench);
        bench.now += seconds * SECOND;
        assert_eq!(orders(&fail(&mut bench, launch)).len(), launches);
    }
}

#[test]
fn a_recovery_in_every_second_causes_about_four_launches_a_minute() {
    let mut bench = Bench::new(&[""]);
    let (mut actions, mut launches) = (bench.notify("q0"), 0);
    for _ in 0..600 {
        for order in orders(&actions) {
            launches += 1;
            bench.handle(Event::Launched { launch: order.launch, pid: 100 });
            fail(&mut bench, order.launch);
        }
        bench.now += SECOND;
        actions = recover(&mut bench);
    }
    assert!((38..=48).contains(&launches), "{launches}");
}

#[test]
fn only_the_exit_code_of_a_launched_legacy_handler_is_no_failure() {
    for (kind, outcome, failures) in [
        ("launch", Outcome::Code(1), 0),
        ("launch", Outcome::Signal(9), 1),
        ("resident", Outcome::Code(1), 1),
        ("feed", Outcome::Code(1), 1),
    ] {
        let mut bench = Bench::new(&[&format!("legacy = true\nkind = \"{kind}\"")]);
        let launch = bench.notify_and_run("q0")[0];
        let actions = bench.handle(Event::Exited { launch, outcome });
        assert!(records(&actions)[0].contains(&outcome.to_string()) && orders(&actions).is_empty());
        assert_eq!(bench.supervisor.counts().next().unwrap().failures, failures, "{kind}");
    }
}

#[test]
fn a_legacy_exit_code_leaves_its_notification_to_the_next_daemon() {
    for (code, is_journalled) in [(1, true), (0, false)] {
        let mut bench = Bench::new(&["legacy = true"]);
        let launch = bench.notify_and_run("q0")[0];
        let actions = bench.handle(Event::Exited { launch, outcome: Outcome::Code(code) });

        let target = Target::from(&notice("S", "q0"));
        let kept = Action::Remember { app: "app0".to_owned(), listener: 0, target };
        assert_eq!(actions.contains(&kept), is_journalled, "{code}");
        assert!(orders(&actions).is_empty() && !bench.supervisor.is_pending(0), "{code}");
    }
}

#[test]
fn the_processes_of_earlier_names_count_towards_max() {
    let keys = "min = 3\nmax = 3";
    let mut bench = Bench::new(&[keys]);
    let old = bench.notify_and_run("q0");
    for name in ["second", "app0", "third"] {
        assert!(orders(&rename(&mut bench, keys, name)).is_empty());
        assert!(bench.notify_and_run("q0").is_empty(), "{name}");
    }
    for launch in old {
        let successors = orders(&bench.exit(launch));
        assert_eq!((successors.len(), successors[0].app.name.as_str()), (1, "third"));
    }
    assert_eq!([0, 1, 2].map(|index| bench.supervisor.running(index)), [0, 0, 3]);
}

#[test]
fn an_adopted_process_counts_under_any_name_and_its_successor_gets_the_servers_name() {
    for name in ["app0", "earlier"] {
        let mut bench = Bench::new(&["args = [\"%sqlserver%\"]"]);
        let (app, service, target) = (name.to_owned(), "//n".to_owned(), Target::from(&notice("S", "q0")));
        let adopted = Event::Adopted { launch: id(9), app, pid: 44, service, target, fingerprint: None };
        bench.supervisor.handle(adopted, bench.now);
        assert_eq!(bench.supervisor.running(0), 1);

        let actions = bench.handle(Event::Exited { launch: id(9), outcome: Outcome::Unknown });
        assert_eq!(orders(&actions)[0].arguments(), ["S"]);
    }
}

#[test]
fn a_changed_env_replaces_a_feed_with_exactly_one() {
    let keys = "kind = \"feed\"\nmax = 6";
    let mut bench = Bench::new(&[keys]);
    let launch = bench.notify_and_run("q0")[0];
    bench.handle(Event::Reconfigured { config: config(&[&format!("{keys}\nenv.A = \"b\"")]) });
    bench.handle(Event::Tick);
    bench.exit(launch);
    assert_eq!((bench.supervisor.running(0), bench.supervisor.is_pending(0)), (1, false));
}
