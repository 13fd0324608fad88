//! Keeps an application on a watch's queue from taking the events of another activator.
//!
//! Pure. Such an application waits until its queue has been inspected, and then for as long as the latest inspection
//! finds that only another activator serves the queue.

use super::Supervisor;
use super::event::Action;
use crate::activator::config::{Application, Config, QueueAddress};
use std::collections::BTreeMap;
use std::time::Instant;

/// What an inspection has found out about a watch's queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WatchInspected {
    pub(crate) listener: usize,
    pub(crate) queue: QueueAddress,
    /// Whether only another activator serves it. `None` if the queue or its database was not found.
    pub(crate) is_taken: Option<bool>,
}

/// What is known about a watch's queue that an application serves.
#[derive(Debug, Clone, Default)]
pub(super) struct ServedWatch {
    /// By the listener that has inspected it, because several servers can have a queue of this name.
    is_taken: BTreeMap<usize, bool>,
}

impl ServedWatch {
    pub(super) fn must_wait(&self) -> bool {
        self.is_taken.is_empty() || self.is_taken.values().any(|is_taken| *is_taken)
    }
}

/// The watches' queues that an activator serves, each with its state.
#[derive(Default)]
pub(super) struct ServedWatches(Vec<(QueueAddress, Option<ServedWatch>)>);

impl Supervisor {
    pub(super) fn served_watches(&self) -> ServedWatches {
        let serving = self.apps.iter().filter(|it| !it.is_retired && serves_watch(&self.config, &it.app));
        ServedWatches(serving.map(|state| (state.app.on.clone(), state.served_watch.clone())).collect())
    }

    /// Gives each watch's queue its state from `before`, or a new one. So renaming an application changes nothing.
    pub(super) fn mark_served_watches(&mut self, before: &ServedWatches) {
        for state in &mut self.apps {
            let known = before.0.iter().find(|(queue, _)| is_same_queue(queue, &state.app.on));
            let watch = known.map_or_else(|| Some(ServedWatch::default()), |(_, watch)| watch.clone());
            state.served_watch = watch.filter(|_| serves_watch(&self.config, &state.app));
        }

        // Nothing would renew the inspections of a service that is no longer enabled.
        let services = &self.config.notifications;
        for watch in self.apps.iter_mut().filter_map(|state| state.served_watch.as_mut()) {
            watch.is_taken.retain(|listener, _| services.get(*listener).is_some_and(|it| it.enabled));
        }
    }

    /// Forgets the inspections, which are outdated when a standby becomes active.
    pub(super) fn forget_watch_inspections(&mut self) {
        for watch in self.apps.iter_mut().filter_map(|state| state.served_watch.as_mut()) {
            watch.is_taken.clear();
        }
    }

    pub(super) fn watch_inspected(&mut self, seen: &WatchInspected, now: Instant, out: &mut Vec<Action>) {
        let found = self.apps.iter().position(|state| !state.is_retired && state.app.on == seen.queue);
        let Some(index) = found else { return };
        let Some(watch) = &mut self.apps[index].served_watch else { return };

        let has_waited = watch.must_wait();
        match seen.is_taken {
            Some(is_taken) => watch.is_taken.insert(seen.listener, is_taken),
            None => watch.is_taken.remove(&seen.listener),
        };

        if watch.must_wait() {
            self.stop_feeds(index, out);
        } else if has_waited {
            self.act_on_pending(index, now, out);
            self.keep_alive(index, now, out);
        }
        if seen.is_taken == Some(true) {
            self.stop_own_readers(index, now, out);
        }
    }

    /// Asks the handlers that receive from the application's queue by themselves to exit. A busy one never would.
    fn stop_own_readers(&mut self, index: usize, now: Instant, out: &mut Vec<Action>) {
        for id in self.ids_of_launches() {
            let launch = &self.launches[&id];
            let reads_queue = launch.target.as_ref().is_some_and(|target| self.apps[index].reads(target));
            if reads_queue && launch.app == index && !launch.is_fed {
                self.end_retired(id, now, out);
            }
        }
    }
}

/// Without an enabled notification service, the activator has no connection with which to inspect the queue.
fn serves_watch(config: &Config, app: &Application) -> bool {
    app.enabled && app.on.is_of_watch() && config.notifications.iter().any(|service| service.enabled)
}

fn is_same_queue(one: &QueueAddress, other: &QueueAddress) -> bool {
    let servers = one.server.as_ref().zip(other.server.as_ref());
    one.to_string().to_lowercase() == other.to_string().to_lowercase()
        && servers.is_none_or(|(one, other)| one.to_lowercase() == other.to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::super::tests::{Bench, config, counting_ids, orders};
    use super::super::{Action, Event, Supervisor};
    use super::WatchInspected;
    use crate::activator::config::{Config, PairSettings};
    use crate::activator::notification::Notice;
    use crate::activator::supervisor::testing::notice;
    use std::sync::Arc;
    use std::time::{Duration, Instant};

    const ON: &str = "on = { database = 'Db', schema = 'ssbroker_watch', queue = 'Parcels' }";

    fn http() -> String {
        format!("{ON}\nkind = 'http'\nhttp.url = 'http://127.0.0.1/'")
    }

    impl Bench {
        fn reload_with(&mut self, apps: &[&str]) -> Vec<Action> {
            self.handle(Event::Reconfigured { config: config(apps) })
        }

        fn inspect_watch(&mut self, listener: usize, is_taken: Option<bool>) -> Vec<Action> {
            let queue = config(&[ON]).applications[0].on.clone();
            let seen = WatchInspected { listener, queue, is_taken };
            self.supervisor.handle(Event::WatchInspected(seen), self.now)
        }

        fn delivers(&self) -> bool {
            self.supervisor.delivering().next().is_some()
        }
    }

    #[test]
    fn each_inspection_decides_whether_an_added_application_delivers() {
        let mut bench = Bench::new(&[""]);
        bench.reload_with(&["", &http()]);
        assert!(!bench.delivers());

        for is_taken in [Some(true), Some(false), Some(true), Some(false), None, Some(false)] {
            bench.inspect_watch(0, is_taken);
            assert_eq!(bench.delivers(), is_taken == Some(false));
        }
        bench.inspect_watch(1, Some(true));
        assert!(!bench.delivers(), "another server has a queue of this name");
    }

    #[test]
    fn a_queue_of_the_first_configuration_waits_for_its_inspection_but_not_again_after_a_rename() {
        let mut bench = Bench::new(&[&http()]);
        assert!(!bench.delivers());
        bench.inspect_watch(0, Some(true));
        assert!(!bench.delivers());
        bench.inspect_watch(0, Some(false));
        assert!(bench.delivers());

        bench.reload_with(&["", &http()]);
        assert!(bench.delivers());
    }

    #[test]
    fn a_rename_does_not_end_the_wait() {
        let mut bench = Bench::new(&[""]);
        bench.reload_with(&["", &http()]);
        bench.inspect_watch(0, Some(true));
        bench.reload_with(&[&http()]);
        assert!(!bench.delivers());
    }

    #[test]
    fn an_application_also_waits_when_it_is_enabled_or_moved_to_the_queue() {
        for before in [format!("{}\nenabled = false", http()), http().replace("Parcels", "Bills")] {
            let mut bench = Bench::new(&[&before]);
            bench.reload_with(&[&http()]);
            assert!(!bench.delivers(), "{before}");
        }
    }

    #[test]
    fn launches_are_kept_until_the_wait_ends_and_handlers_stop_when_it_begins() {
        for kind in ["launch", "resident", "feed"] {
            let mut bench = Bench::new(&[""]);
            let mut actions = bench.reload_with(&["", &format!("{ON}\nkind = '{kind}'")]);
            let notice = Notice { schema: "ssbroker_watch".to_owned(), ..notice("S", "Parcels") };
            actions.extend(bench.handle(Event::Notified { listener: 0, notice }));
            actions.extend(bench.inspect_watch(0, Some(true)));
            assert_eq!(orders(&actions), [], "{kind}");

            let launch = orders(&bench.inspect_watch(0, Some(false)))[0].launch;
            bench.handle(Event::Launched { launch, pid: 7 });
            let actions = bench.inspect_watch(0, Some(true));
            assert!(actions.contains(&Action::Terminate { launch, pid: 7 }), "{kind}: {actions:?}");
            assert_eq!(orders(&bench.exit(launch)), [], "{kind}");
        }
    }

    #[test]
    fn a_standby_inspects_an_added_queue_after_each_takeover_before_it_delivers() {
        let paired = |apps: &[&str]| {
            let pair = PairSettings { lease: "//n".to_owned(), takeover: Duration::from_secs(3) };
            Arc::new(Config { pair: Some(pair), ..Config::clone(&config(apps)) })
        };
        let supervisor = Supervisor::new(paired(&[""]), counting_ids(0));
        let mut bench = Bench { supervisor, now: Instant::now() };
        bench.handle(Event::Reconfigured { config: paired(&["", &http()]) });

        for _ in 0..2 {
            bench.supervisor.take_turn(bench.now);
            assert!(!bench.delivers());
            bench.inspect_watch(0, Some(false));
            assert!(bench.delivers());
            bench.supervisor.give_up_turn(bench.now);
        }
    }
}
