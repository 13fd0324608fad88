//! Which notifications cause a count with `scale = "backlog"`, and what the count launches.

use crate::activator::launch::{Outcome, Source, Target};
use crate::activator::supervisor::tests::{Bench, config, id, notice, orders};
use crate::activator::supervisor::{Event, FeedEvent};
use crate::admin::queues::ReadyGroups;

const KEYS: &str = "scale = 'backlog'\nmax = 16";

/// An application that has had two notifications.
fn behind(keys: &str) -> Bench {
    let mut bench = Bench::new(&[keys]);
    bench.notify_and_run("q0");
    assert!(bench.supervisor.take_count_request().is_none(), "no process was running");
    bench.notify_and_run("q0");
    bench
}

fn groups(ids: std::ops::Range<u32>, has_first_message: bool) -> ReadyGroups {
    let all = ids.map(|id| (uuid::Uuid::from_u128(id.into()), has_first_message));
    ReadyGroups { has_first_message: all.collect(), is_sample_full: false }
}

/// Answers the requested count, and returns the total of processes.
fn answer(bench: &mut Bench, count: u32, is_sample_full: bool) -> u32 {
    let request = bench.supervisor.take_count_request().unwrap();
    let wanted =
        request.wanted(&ReadyGroups { is_sample_full, ..groups(0..count, false) }, &ReadyGroups::default());
    let Source { listener, target } = request.source;
    bench.supervisor.handle_feed_event(FeedEvent::Backlog { listener, target, wanted }, bench.now);
    bench.supervisor.running(0)
}

#[test]
fn the_total_rises_to_the_number_of_groups_and_a_full_sample_at_least_doubles_it() {
    for kind in ["launch", "resident"] {
        for (groups, is_full, total) in
            [(1, false, 4), (9, false, 9), (60, false, 16), (1, true, 6), (9, true, 9)]
        {
            let mut bench = behind(&format!("{KEYS}\nmin = 3\nkind = '{kind}'"));
            assert_eq!(answer(&mut bench, groups, is_full), total, "{kind}, {groups} groups");
        }
    }
}

#[test]
fn each_new_dialog_adds_a_process_to_those_that_run() {
    let request = behind(&format!("{KEYS}\nmin = 8")).supervisor.take_count_request().unwrap();
    let previous = groups(0..6, true);

    assert_eq!(request.wanted(&groups(10..15, true), &previous), 8 + 5);
    assert_eq!(request.wanted(&groups(3..8, true), &previous), 8 + 2, "three were counted before");
    assert_eq!(request.wanted(&groups(10..15, false), &previous), 8, "these have had a reader");
    assert_eq!(request.wanted(&groups(10..22, false), &previous), 12);
}

#[test]
fn nothing_is_counted_at_max_or_until_a_reload_sets_the_key() {
    assert!(behind("scale = 'backlog'\nmax = 2").supervisor.take_count_request().is_none());

    let mut bench = behind("max = 16");
    assert!(bench.supervisor.take_count_request().is_none());
    bench.handle(Event::Reconfigured { config: config(&[KEYS]) });
    bench.notify("q0");
    assert_eq!(answer(&mut bench, 7, false), 7);
}

#[test]
fn a_kick_a_remembered_notification_and_a_relaunch_cause_no_count() {
    let (mut bench, app) = (Bench::new(&[KEYS]), || "app0".to_owned());
    bench.notify_and_run("q0");

    let target = Target::from(&notice("S", "q0"));
    assert_eq!(orders(&bench.handle(Event::Kicked { app: app(), listener: 0, target })).len(), 1);

    bench.handle(Event::Paused { app: app() });
    bench.notify("q0");
    assert_eq!(orders(&bench.handle(Event::Resumed { app: app() })).len(), 1);

    bench.handle(Event::Exited { launch: id(1), outcome: Outcome::Code(1) });
    assert_eq!(orders(&bench.tick_when_due()).len(), 1);
    assert!(bench.supervisor.take_count_request().is_none());
}

#[test]
fn the_limits_at_the_end_of_a_count_apply() {
    assert_eq!(answer(&mut behind(&format!("{KEYS}\nrate = '5/m'")), 60, false), 5);

    for (meanwhile, total) in [
        (Event::QueueSeen { app: "app0".to_owned(), listener: 0, is_enabled: Some(false) }, 2),
        (Event::Paused { app: "app0".to_owned() }, 2),
        (Event::ShutdownRequested, 2),
        (Event::Exited { launch: id(1), outcome: Outcome::Code(1) }, 1),
    ] {
        let mut bench = behind(KEYS);
        bench.supervisor.handle(meanwhile.clone(), bench.now);
        assert_eq!(answer(&mut bench, 60, false), total, "{meanwhile:?}");
    }
}
