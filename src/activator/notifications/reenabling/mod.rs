//! Records which queues the server has disabled, and when this daemon re-enabled them. The record survives restarts,
//! so the limit of `reenable` also holds for a daemon that keeps restarting.
//!
//! The record is a JSON object in `reenabled.json` in the state folder, which is replaced as a whole. The rules are
//! in [`guard`]. A queue is identified by its server's address and its name. The file has wall-clock times, which
//! stay valid after a restart. A running daemon uses the monotonic clock, so setting the wall clock does not change a
//! wait. The record is cheap to clone. An active/standby pair also keeps the server's reports in its database ([`shared`]).

mod guard;
mod shared;

pub(crate) use guard::Decision;
pub(crate) use shared::{SharedEvents, within_patience};

use crate::activator::config::Reenable;
use crate::activator::launch::Target;
use crate::activator::state::state_file;
use crate::admin::disabled_queues::{EventRow, EventStage};
use crate::client::runtime::HashMap;
use guard::{Guard, HOUR};
use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

/// The re-enabling state of all queues.
#[derive(Debug, Clone)]
pub(crate) struct Reenabling {
    clock: Clock,
    state: Arc<Mutex<State>>,
    /// Set in an active/standby pair.
    pub(crate) shared: Option<SharedEvents>,
}

/// One reading of the wall clock, from which later times are derived with the monotonic clock.
#[derive(Debug, Clone, Copy)]
struct Clock {
    read_at: Instant,
    /// The reading, in milliseconds since 1970.
    shown: u64,
}

#[derive(Debug)]
struct State {
    path: PathBuf,
    guards: BTreeMap<String, Guard>,
    /// When this daemon last saw each queue enabled. It changes with every poll, so it is not saved.
    enabled_at: HashMap<String, u64>,
}

impl Reenabling {
    /// Reads the record. A missing file is empty, and an unreadable one is logged. At `now` the wall clock shows
    /// `shown`.
    pub(crate) fn open(state_dir: &Path, now: Instant, shown: SystemTime) -> Self {
        let clock = Clock { read_at: now, shown: milliseconds(shown) };
        let path = state_dir.join("reenabled.json");
        let mut guards: BTreeMap<String, Guard> = match fs::read(&path) {
            Ok(text) => serde_json::from_slice(&text).unwrap_or_else(|error| {
                let path = path.display();
                tracing::error!(
                    target: "activator",
                    "cannot read {path}, so earlier re-enabling of queues is not counted: {error}"
                );
                BTreeMap::new()
            }),
            Err(_) => BTreeMap::new(),
        };
        guards.retain(|_, guard| guard.taken_up(clock.shown));
        let state = State { path, guards, enabled_at: HashMap::default() };
        Self { clock, state: Arc::new(Mutex::new(state)), shared: None }
    }

    /// Records that the server at this address has reported a disabled queue.
    pub(crate) fn told(&self, server: &str, queue: &Target, now: Instant) {
        self.change(server, queue, |guard| guard.told(self.clock.at(now)));
    }

    /// A poll that began at `looked_at` found a queue enabled.
    pub(crate) fn seen_on(&self, server: &str, queue: &Target, looked_at: Instant) {
        self.state().enabled_at.insert(key(server, queue), self.clock.at(looked_at));
        let is_told = self.state().guards.get(&key(server, queue)).is_some_and(Guard::is_told);
        if is_told {
            self.change(server, queue, |guard| guard.seen_on(self.clock.at(looked_at)));
        }
    }

    /// Whether the queue has been seen enabled since a report that is `age` old at `now`.
    pub(crate) fn is_outdated(&self, server: &str, queue: &Target, age: Duration, now: Instant) -> bool {
        let reported = self.clock.before(now, age);
        self.state().enabled_at.get(&key(server, queue)).is_some_and(|seen| reported < *seen)
    }

    /// Forgets what this daemon knew before it became the active one, if that has expired or the pair's row is newer.
    pub(crate) fn take_over(&self, server: &str, queue: &Target, row: Option<EventRow>, now: Instant) {
        self.change(server, queue, |guard| {
            guard.taken_up(self.clock.at(now));
            if let Some(row) = row.filter(|row| row.stage == EventStage::Cleared || is_open(row)) {
                guard.seen_on(self.clock.before(now, row.age));
            }
        });
    }

    /// Continues with the report in an open row of the pair.
    pub(crate) fn inherit(&self, server: &str, queue: &Target, row: EventRow, now: Instant) {
        let told = self.clock.before(now, row.age);
        self.change(server, queue, |guard| guard.inherit(told, row.stage == EventStage::GivenUp));
    }

    /// Decides what to do about a disabled queue.
    pub(crate) fn decide(
        &self,
        server: &str,
        queue: &Target,
        settings: Reenable,
        is_paused: bool,
        now: Instant,
    ) -> Decision {
        self.change(server, queue, |guard| guard.decide(settings, is_paused, self.clock.at(now)))
    }

    /// The attempt that was decided at `at` has enabled the queue.
    pub(crate) fn switched_on(&self, server: &str, queue: &Target, at: Instant) {
        self.state().enabled_at.insert(key(server, queue), self.clock.at(at));
        self.change(server, queue, |guard| guard.switched_on(self.clock.at(at)));
    }

    /// When a queue was re-enabled within the last hour, oldest first, in milliseconds since 1970.
    pub(crate) fn recent(&self, server: &str, queue: &Target, now: Instant) -> Vec<u64> {
        let state = self.state();
        let now = self.clock.at(now);
        state.guards.get(&key(server, queue)).map(|guard| guard.recent(now)).unwrap_or_default()
    }

    /// Converts the time in a `Decision::Wait` to an `Instant`.
    pub(crate) fn time_of(&self, moment: u64) -> Instant {
        self.clock.read_at + Duration::from_millis(moment.saturating_sub(self.clock.shown))
    }

    fn change<T>(&self, server: &str, queue: &Target, change: impl FnOnce(&mut Guard) -> T) -> T {
        let mut state = self.state();
        let key = key(server, queue);
        let mut guard = state.guards.get(&key).cloned().unwrap_or_default();
        let outcome = change(&mut guard);
        let is_different =
            state.guards.get(&key).map_or(guard != Guard::default(), |before| *before != guard);
        if is_different {
            state.guards.insert(key, guard);
            state.write();
        }
        outcome
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Clock {
    /// Milliseconds since 1970.
    fn at(self, moment: Instant) -> u64 {
        let since = moment.saturating_duration_since(self.read_at);
        self.shown.saturating_add(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
    }

    /// The time that is `age` before `now`, which may be before this daemon started.
    fn before(self, now: Instant, age: Duration) -> u64 {
        self.at(now).saturating_sub(u64::try_from(age.as_millis()).unwrap_or(u64::MAX))
    }
}

impl State {
    /// Writes the file synchronously, because it is small. If that fails, the state lasts only until this daemon exits.
    fn write(&self) {
        if let Err(error) = self.try_write() {
            let path = self.path.display();
            tracing::error!(
                target: "activator",
                "cannot write {path}, so a restart will not know which queues were re-enabled: {error}"
            );
        }
    }

    fn try_write(&self) -> io::Result<()> {
        state_file::replace(&self.path, &serde_json::to_vec(&self.guards)?)
    }
}

/// Whether a row holds a report that still counts. It expires, because its peer may never clear it.
pub(crate) fn is_open(row: &EventRow) -> bool {
    row.stage != EventStage::Cleared && row.age <= Duration::from_millis(HOUR)
}

/// Queue names are compared case-insensitively, like application names.
fn key(server: &str, queue: &Target) -> String {
    format!("{server}/{}.{}.{}", queue.database, queue.schema, queue.queue).to_lowercase()
}

/// Milliseconds since 1970.
fn milliseconds(moment: SystemTime) -> u64 {
    let since = moment.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::{Decision, EventRow, EventStage, Reenabling, is_open};
    use crate::activator::config::Reenable;
    use crate::activator::launch::Target;
    use std::time::{Duration, Instant, SystemTime};

    const MINUTE: Duration = Duration::from_secs(60);

    fn queue(name: &str) -> Target {
        Target { server: "S".into(), database: "Sales".into(), schema: "dbo".into(), queue: name.into() }
    }

    #[test]
    fn the_count_survives_a_restart_and_each_queue_of_each_server_has_its_own() {
        let folder = tempfile::tempdir().unwrap();
        let (start, settings) = (Instant::now(), Reenable { after: Duration::ZERO, at_most: 1 });
        let shown = SystemTime::now();
        let first = Reenabling::open(folder.path(), start, shown);
        first.told("db1,1433", &queue("Orders"), start);
        assert_eq!(first.decide("db1,1433", &queue("ORDERS"), settings, false, start), Decision::SwitchOn(1));
        first.switched_on("db1,1433", &queue("ORDERS"), start);
        for (server, name) in [("db2,1433", "Orders"), ("db1,1433", "Returns")] {
            assert_eq!(first.decide(server, &queue(name), settings, false, start), Decision::Untold);
        }
        let later = start + Duration::from_secs(60);
        first.told("db1,1433", &queue("Orders"), later);
        let second = Reenabling::open(folder.path(), later, shown + Duration::from_secs(60));
        assert_eq!(second.recent("db1,1433", &queue("Orders"), later).len(), 1);
        let decision = second.decide("db1,1433", &queue("Orders"), settings, false, later);
        assert_eq!(decision, Decision::GaveUp { is_news: true });
        std::fs::write(folder.path().join("reenabled.json"), "[").unwrap();
        let third = Reenabling::open(folder.path(), later, shown);
        assert_eq!(third.decide("db1,1433", &queue("Orders"), settings, false, later), Decision::Untold);
    }

    #[test]
    fn a_wait_ends_when_its_time_has_passed_whatever_the_wall_clock_shows() {
        let folder = tempfile::tempdir().unwrap();
        let (start, after) = (Instant::now(), Duration::from_secs(30));
        let (settings, orders) = (Reenable { after, at_most: 1 }, queue("Orders"));
        // Only this one reading of the wall clock is used. Here it is years off.
        let shown = SystemTime::UNIX_EPOCH + Duration::from_secs(86_400);
        let reenabling = Reenabling::open(folder.path(), start, shown);
        let told_at = start + Duration::from_secs(5);
        reenabling.told("db1,1433", &orders, told_at);
        let Decision::Wait(due) = reenabling.decide("db1,1433", &orders, settings, false, told_at) else {
            panic!()
        };
        assert_eq!(reenabling.time_of(due), told_at + after);
        let decision = reenabling.decide("db1,1433", &orders, settings, false, told_at + after);
        assert_eq!(decision, Decision::SwitchOn(1));
        reenabling.switched_on("db1,1433", &orders, told_at + after);
        assert_eq!(reenabling.recent("db1,1433", &orders, told_at + after), [86_435_000]);
    }

    #[test]
    fn a_report_from_before_the_queue_was_seen_enabled_is_outdated() {
        let (folder, start, orders) = (tempfile::tempdir().unwrap(), Instant::now(), queue("Orders"));
        let reenabling = Reenabling::open(folder.path(), start, SystemTime::now());
        let is_outdated =
            |age: u32| reenabling.is_outdated("db1", &orders, age * MINUTE, start + 10 * MINUTE);
        assert!(!is_outdated(600));
        reenabling.seen_on("db1", &orders, start + 5 * MINUTE);
        assert_eq!([6, 4].map(is_outdated), [true, false]);
    }

    #[test]
    fn after_a_takeover_the_row_of_the_pair_decides_unless_it_is_older() {
        let row = |stage, minutes: u32| Some(EventRow { beat: 1, stage, age: minutes * MINUTE });
        let settings = Reenable { after: 2 * MINUTE, at_most: 1 };
        for (own_report, row, expected) in [
            (None, row(EventStage::Waiting, 59), Decision::SwitchOn(1)),
            (None, row(EventStage::Waiting, 61), Decision::Untold),
            (None, row(EventStage::GivenUp, 5), Decision::GaveUp { is_news: false }),
            (Some(10), row(EventStage::Cleared, 5), Decision::Untold),
            (Some(10), row(EventStage::Cleared, 15), Decision::SwitchOn(1)),
            (Some(10), None, Decision::SwitchOn(1)),
            (Some(61), row(EventStage::Waiting, 61), Decision::Untold),
        ] {
            let (folder, start, orders) = (tempfile::tempdir().unwrap(), Instant::now(), queue("Orders"));
            let reenabling = Reenabling::open(folder.path(), start, SystemTime::now());
            let now = start + 100 * MINUTE;
            own_report.into_iter().for_each(|age: u32| reenabling.told("db1", &orders, now - age * MINUTE));

            reenabling.take_over("db1", &orders, row, now);
            row.into_iter().filter(is_open).for_each(|row| reenabling.inherit("db1", &orders, row, now));
            let decision = reenabling.decide("db1", &orders, settings, false, now);
            assert_eq!(decision, expected, "{own_report:?}, {row:?}");
        }
    }
}
