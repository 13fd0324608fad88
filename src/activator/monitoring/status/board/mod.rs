//! The status board, on which the parts of the daemon record their state. It is cheap to clone, and each lock is held
//! for a single read or update.
//!
//! Applications are identified by name, and listeners by their position in the configuration. Reading never waits for
//! a server.

mod activity;
mod app;
mod listener;
mod missing_database;
mod outages;
mod polls;
mod self_check;
mod standby;
mod standstill;
mod workers;

pub(crate) use activity::{Activity, Attempt};
pub(crate) use app::{Handlers, Silence, Work};
pub(crate) use workers::{ReportedFailure, WorkerNews};

use super::feed_totals::FeedTotals;
use super::progress::FeedProgress;
use super::quotes::Audience;
use super::view::{AppStatus, ListenerState, PairStatus, QueueStatus, Status};
use super::warnings::Warnings;
use crate::activator::config::{Config, QueueAddress};
use crate::activator::launch::{LaunchId, Target};
use crate::activator::monitoring::readiness::Problem;
use crate::activator::supervisor::{Record, Supervisor};
use crate::activator::tasks::clock;
use crate::activator::text::address::Address;
use crate::activator::text::moments::rfc3339;
use crate::client::report::format::MessageCounts;
use crate::client::runtime::HashMap;
use app::AppBoard;
use listener::ListenerBoard;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};
use tokio::sync::watch;

/// The board.
#[derive(Debug, Clone)]
pub(crate) struct Board(Arc<BoardState>);

#[derive(Debug)]
struct BoardState {
    started: SystemTime,
    address: Arc<Address>,
    state: Mutex<State>,
    /// Incremented when processes or listeners change, to wake waiting tasks.
    changes: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct State {
    apps: Vec<AppBoard>,
    /// The position of each application, by name.
    positions: HashMap<String, usize>,
    /// Increases with each change of an application that the polling must notice.
    revision: u64,
    listeners: Vec<ListenerBoard>,
    unmatched: u64,
    unreadable: u64,
    pair: Option<PairStatus>,
    /// The warnings about the activator as a whole.
    warnings: Warnings,
    log_warning: Warnings,
    pair_warning: Warnings,
    standby_problems: Option<Vec<Problem>>,
}

/// Counts of one application, for metrics.
#[derive(Debug, Clone)]
pub(crate) struct AppCounts {
    pub(crate) status: AppStatus,
    pub(crate) failed_launches: u64,
    pub(crate) failed_exits: u64,
    pub(crate) reenabled: u64,
    /// Rows of its queue in `ssbroker.dead_letters`, if they can be read.
    pub(crate) dead_letters: Option<u64>,
    /// `None` for a program that does not count its messages.
    pub(crate) messages: Option<MessageCounts>,
    /// `None` for handlers that receive by themselves.
    pub(crate) feed: Option<FeedTotals>,
}

impl Board {
    /// A board for `config`; `servers` are the addresses of its notification services.
    pub(crate) fn at(address: Address, config: &Config, servers: &[String], now: SystemTime) -> Self {
        let mut state = State::default();
        let address = Arc::new(address);
        state.configure(config, servers, &address, now);
        Self(Arc::new(BoardState {
            started: now,
            address,
            state: Mutex::new(state),
            changes: watch::channel(0).0,
        }))
    }

    #[cfg(test)]
    pub(crate) fn new(config: &Config, servers: &[String], now: SystemTime) -> Self {
        Self::at(Address::new(&config.state.dir, None), config, servers, now)
    }

    /// How commands reach this activator.
    pub(crate) fn own_address(&self) -> &Address {
        &self.0.address
    }

    /// A receiver that is notified when process counts change, and when a listener starts listening.
    pub(crate) fn changes(&self) -> watch::Receiver<u64> {
        self.0.changes.subscribe()
    }

    /// Applies a new configuration. Applications and services that remain keep their state.
    pub(crate) fn configure(&self, config: &Config, servers: &[String]) {
        self.lock().configure(config, servers, &self.0.address, clock::time_of_day());
    }

    /// Records a decision of the supervisor.
    pub(crate) fn record(&self, record: &Record) {
        self.lock().record(record, clock::time_of_day());
    }

    /// Records the supervisor's counts after an event.
    pub(crate) fn count(&self, supervisor: &Supervisor) {
        let mut state = self.lock();
        let now = clock::time_of_day();
        let at = clock::now();
        let mut changed = false;
        state.revision += 1;
        let revision = state.revision;
        for (place, count) in supervisor.counts().enumerate() {
            // Both lists are in configuration order, which avoids a search. This code runs before every launch.
            let is_in_place = state.apps.get(place).is_some_and(|board| board.app.name == count.app);
            let app = if is_in_place { state.apps.get_mut(place) } else { state.app(count.app) };
            let Some(app) = app else { continue };
            if app.count(&count, now, at) {
                app.revision = revision;
                changed = true;
            }
        }
        drop(state);
        if changed {
            self.wake();
        }
    }

    /// Records that the server has disabled a queue. Returns whether an enabled application reads it.
    pub(crate) fn queue_disabled(&self, target: &Target) -> bool {
        let mut state = self.lock();
        state.revision += 1;
        let revision = state.revision;
        let mut is_read = false;
        for board in
            state.apps.iter_mut().filter(|board| board.app.enabled && board.app.on.is_queue_of(target))
        {
            board.handlers.times_disabled += 1;
            board.revision = revision;
            is_read = true;
        }
        drop(state);

        self.wake();
        is_read
    }

    /// Returns the current revision, and the applications that have changed since an earlier one.
    pub(crate) fn changed_since(&self, revision: u64) -> (u64, Vec<String>) {
        let state = self.lock();
        let changed = state.apps.iter().filter(|board| board.revision > revision);
        (state.revision, changed.map(|board| board.app.name.clone()).collect())
    }

    /// Whether a notification would have launched a handler: the listener works, and the last launch has not failed.
    pub(crate) fn acts_on_notifications(&self, listener: usize, app: &str) -> bool {
        let mut state = self.lock();
        state.listeners.get(listener).is_some_and(|it| it.error.is_none())
            && state.app(app).is_some_and(|board| board.obstacle.is_none())
    }

    /// How many notifications have arrived for an application.
    pub(crate) fn notifications(&self, app: &str) -> u64 {
        self.lock().app(app).map_or(0, |board| board.notifications)
    }

    /// Wakes the tasks that wait for changes.
    fn wake(&self) {
        self.0.changes.send_modify(|changes| *changes += 1);
    }

    /// Keeps the last lines on standard error until the end of that process is recorded.
    pub(crate) fn keep_tail(&self, app: &str, launch: LaunchId, tail: String) {
        if let Some(app) = self.lock().app(app) {
            app.processes.entry(launch).tail = tail;
        }
    }

    /// Shows the progress of a process's feed until the end of the process is recorded.
    pub(crate) fn follow(&self, app: &str, launch: LaunchId, feed: Arc<FeedProgress>) {
        self.lock().with(app, |board| board.follow(launch, feed));
    }

    /// Stops showing a feed that has no process.
    pub(crate) fn unfollow(&self, app: &str, launch: LaunchId) {
        self.lock().with(app, |board| board.forget(launch));
    }

    /// Whether an application has kind `http`.
    pub(crate) fn is_http(&self, app: &str) -> bool {
        self.lock().app(app).is_some_and(|board| board.app.kind.http().is_some())
    }

    /// Whether the configuration enables an application.
    pub(crate) fn is_enabled(&self, app: &str) -> bool {
        self.lock().app(app).is_some_and(|board| board.app.enabled)
    }

    /// The names of the applications of kind `feed`.
    pub(crate) fn feed_names(&self) -> Vec<String> {
        let state = self.lock();
        let feeds = state.apps.iter().filter(|board| board.app.kind.has_feed_handlers());
        feeds.map(|board| board.app.name.clone()).collect()
    }

    /// Whether no feed-mode handler of an application is starting up or waiting for messages.
    pub(crate) fn are_all_feeds_occupied(&self, app: &str) -> bool {
        self.lock().app(app).is_some_and(|board| board.are_all_feeds_occupied())
    }

    /// Records that a process has just written output or reported work.
    pub(crate) fn wrote(&self, app: &str, launch: LaunchId) {
        self.lock().with(app, |board| board.processes.wrote(launch, clock::now()));
    }

    /// Records on which listener's server a process has its queue. Only an outage there explains its failure.
    pub(crate) fn launched_for(&self, app: &str, launch: LaunchId, listener: usize) {
        let server = self.server_of(listener);
        self.lock().with(app, |board| {
            *board.launches_by_server.entry(server.clone()).or_default() += 1;
            board.processes.entry(launch).server = Some(server);
        });
    }

    /// How many processes of an application have been launched for its queue on this listener's server.
    pub(crate) fn launches_for(&self, app: &str, listener: usize) -> u64 {
        let server = self.server_of(listener);
        self.lock().app(app).and_then(|board| board.launches_by_server.get(&server).copied()).unwrap_or(0)
    }

    /// Records that only its files show the output of a process: it was adopted, or the system has no named pipes.
    pub(crate) fn note_lack_of_pipes(&self, app: &str, launch: LaunchId) {
        self.lock().with(app, |board| board.processes.entry(launch).lacks_pipes = true);
    }

    /// Records that a time limit has stopped a process. Its run has failed, even if it then exits with 0.
    pub(crate) fn note_timeout(&self, app: &str, launch: LaunchId) {
        self.lock().with(app, |board| board.processes.entry(launch).has_timed_out = true);
    }

    /// The processes of an application whose output a full disk would hide.
    pub(crate) fn without_pipes(&self, app: &str) -> Vec<LaunchId> {
        self.lock().app(app).map(|board| board.processes.without_pipes()).unwrap_or_default()
    }

    /// How long each process of an application has shown no sign of work.
    pub(crate) fn silences(&self, app: &str) -> Vec<Silence> {
        self.lock().app(app).map(|app| app.processes.silences()).unwrap_or_default()
    }

    /// The feed-mode handlers of an application that hang.
    pub(crate) fn hanging_feeds(&self, app: &str) -> Vec<LaunchId> {
        self.lock().app(app).map(|app| app.hanging_feeds(clock::now())).unwrap_or_default()
    }

    /// How many processes an application has.
    pub(crate) fn handlers(&self, app: &str) -> Handlers {
        self.lock().app(app).map(|app| app.current_handlers()).unwrap_or_default()
    }

    /// The last lines on standard error of a process whose end is not recorded yet.
    pub(crate) fn tail(&self, app: &str, launch: LaunchId) -> String {
        self.lock().app(app).and_then(|app| Some(app.processes.get(launch)?.tail.clone())).unwrap_or_default()
    }

    /// The applications' names.
    pub(crate) fn app_names(&self) -> Vec<String> {
        self.lock().apps.iter().map(|app| app.app.name.clone()).collect()
    }

    /// Where an application's queue was found: the listener and the names to give a handler.
    pub(crate) fn place(&self, app: &str) -> Option<(usize, Target)> {
        let mut state = self.lock();
        let app = state.app(app)?;
        app.places.iter().find_map(|(listener, place)| Some((*listener, place.target.clone()?)))
    }

    /// The configured queue of an application, if the application is enabled. The server name is empty if none is
    /// configured.
    pub(crate) fn address(&self, app: &str) -> Option<Target> {
        let mut state = self.lock();
        let app = &state.app(app).filter(|app| app.app.enabled)?.app;
        let QueueAddress { server, database, schema, queue } = app.on.clone();
        Some(Target { server: server.unwrap_or_default(), database, schema, queue })
    }

    /// The position of the first enabled notification service.
    pub(crate) fn first_listener(&self) -> usize {
        let state = self.lock();
        let enabled = |listener: &ListenerBoard| listener.state != ListenerState::Disabled;
        state.listeners.iter().position(enabled).unwrap_or_default()
    }

    /// Whether an application's queue was found on the server of that name, which is compared without case.
    pub(crate) fn is_placed_on(&self, app: &str, server: &str) -> bool {
        let mut state = self.lock();
        let Some(app) = state.app(app) else { return false };
        let mut targets = app.places.values().filter_map(|place| place.target.as_ref());
        targets.any(|target| target.server.to_lowercase() == server.to_lowercase())
    }

    /// Whether the last poll has found jobs that wait for a handler.
    pub(crate) fn has_due_jobs(&self, app: &str) -> bool {
        self.lock().app(app).is_some_and(|board| board.jobs(|jobs| jobs.due).is_some_and(|due| due > 0))
    }

    /// The most feeds that the settings of an application's job queue can keep busy. 0 during a pause.
    pub(crate) fn job_limit(&self, app: &str) -> Option<u32> {
        self.lock().app(app).and_then(|board| board.job_limit())
    }

    /// Wakes the running readers of an application, so that they take a retry or a requeued dead letter that is due.
    pub(crate) fn wake_readers(&self, app: &str) {
        self.lock().with(app, |board| {
            board.totals().engines().for_each(|engine| engine.check_tables_in(Duration::ZERO))
        });
    }

    /// Records the end of the wait that an application's endpoint has asked for with `Retry-After`.
    pub(crate) fn set_retry_after(&self, app: &str, end: Option<Instant>) {
        let end = end.map(|end| (end, clock::time_of_day() + end.saturating_duration_since(clock::now())));
        self.lock().with(app, |board| board.totals().retry_after = end);
    }

    /// Records that an application's queue was re-enabled.
    pub(crate) fn reenabled(&self, app: &str) {
        self.lock().with(app, |board| board.reenabled += 1);
    }

    /// The full status, for operators.
    pub(crate) fn status(&self) -> Status {
        self.status_for(Audience::Operator)
    }

    /// The time since the last inspection of the queue that has gone longest without one.
    pub(crate) fn inspection_age(&self) -> Option<Duration> {
        let state = self.lock();
        let places = state.apps.iter().flat_map(|app| app.places.values());
        places.filter_map(|place| place.inspected).min().map(clock::since)
    }

    /// The status for pages without a login. It quotes no message, handler or response.
    pub(crate) fn public_status(&self) -> Status {
        self.status_for(Audience::Public(self.own_address()))
    }

    fn status_for(&self, audience: Audience<'_>) -> Status {
        let state = self.current();
        let warnings =
            [&state.warnings, &state.log_warning, &state.pair_warning].into_iter().flat_map(Warnings::list);
        Status {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            started: rfc3339(self.0.started),
            apps: state.apps.iter().map(|app| app.status(audience)).collect(),
            listeners: state
                .listeners
                .iter()
                .map(|listener| listener.status(audience, self.own_address()))
                .collect(),
            pair: state.pair.clone(),
            warnings: warnings.map(|warning| audience.warning(warning.clone(), self.own_address())).collect(),
        }
    }

    /// Returns the counts of every application, the number of notifications that matched no application, and the number
    /// of messages that were not valid notifications.
    pub(crate) fn counts(&self) -> (Vec<AppCounts>, u64, u64) {
        let state = self.current();
        let counts = |app: &AppBoard| AppCounts {
            status: app.status(Audience::Public(self.own_address())),
            failed_launches: app.failed_launches,
            failed_exits: app.failed_exits,
            reenabled: app.reenabled,
            dead_letters: app.dead_letters(),
            messages: app.message_counts(),
            feed: app.app.kind.feed().map(|_| app.totals().clone()),
        };
        (state.apps.iter().map(counts).collect(), state.unmatched, state.unreadable)
    }

    /// Locks the state and removes the failures and warnings that have expired.
    fn current(&self) -> MutexGuard<'_, State> {
        let mut state = self.lock();
        let now = clock::time_of_day();
        let at = clock::now();
        state.forget_active_time_on_standby(now);
        state.apps.iter_mut().for_each(|app| app.pass(now, at));
        drop(state.log_warning.replace(self_check::unwritable_log().into_iter().collect(), now));
        state
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn configure(&mut self, config: &Config, servers: &[String], address: &Arc<Address>, now: SystemTime) {
        let mut before = std::mem::take(&mut self.apps);
        for app in &config.applications {
            let known = before.iter().position(|board| board.app.name == app.name);
            let mut board = known.map_or_else(|| AppBoard::new(app, address), |at| before.swap_remove(at));
            board.app = Arc::clone(app);
            // No launch would end the warning about a failed one.
            board.obstacle.take_if(|_| !app.enabled);
            // Listener positions may have changed. The next poll fills these in again.
            board.places.clear();
            board.database_warning = Warnings::default();
            self.apps.push(board);
        }
        self.positions = self.apps.iter().map(|board| board.app.name.clone()).zip(0..).collect();

        let mut before: Vec<_> = std::mem::take(&mut self.listeners).into_iter().enumerate().collect();
        let mut new_positions = HashMap::default();
        for (service, server) in config.notifications.iter().zip(servers) {
            // The order tells services of the same name apart.
            let same =
                |(_, board): &(_, ListenerBoard)| board.service == service.name && board.server == *server;
            let known = before.iter().position(same).map(|at| before.remove(at));
            new_positions.extend(known.as_ref().map(|(old, _)| (*old, self.listeners.len())));
            let fresh = || ListenerBoard::new(&service.name, server, service.enabled, now);
            self.listeners.push(known.map_or_else(fresh, |(_, board)| board));
        }

        for app in &mut self.apps {
            let dropped = app.dropped_notifications.iter();
            app.dropped_notifications = dropped.filter_map(|old| new_positions.get(old).copied()).collect();
        }
    }

    fn app(&mut self, name: &str) -> Option<&mut AppBoard> {
        self.apps.get_mut(*self.positions.get(name)?)
    }

    fn record(&mut self, record: &Record, now: SystemTime) {
        match record {
            Record::Unmatched { .. } => self.unmatched += 1,
            Record::Unreadable { .. } => self.unreadable += 1,
            Record::Notified { app, .. } | Record::AtMax { app, .. } => {
                self.with(app, |board| {
                    board.notifications += 1;
                    if !std::mem::take(&mut board.dropped_notifications).is_empty() {
                        board.warn(now);
                    }
                });
            }
            Record::Launched { launch, app, pid, .. } => self.with(app, |board| {
                board.handlers.launches += 1;
                board.handlers.launched_at = Some(clock::now());
                board.set_obstacle(None, now);
                board.begin(*launch, *pid, now);
            }),
            Record::Adopted { launch, app, pid } => self.with(app, |board| board.begin(*launch, *pid, now)),
            Record::LaunchFailed { launch, app, reason, .. } => self.with(app, |board| {
                board.forget(*launch);
                board.failed_launches += 1;
                board.set_obstacle(Some(reason.clone()), now);
            }),
            Record::Exited { launch, app, outcome, worker, asked, .. } => {
                self.follow_outage(app);
                self.with(app, |board| board.end(*launch, *outcome, *worker, *asked, now));
            }
            Record::LeftBehind { launch, app, .. } => {
                self.with(app, |board| board.forget(*launch));
            }
            _ => {}
        }
    }

    /// Clears the numbers that can no longer be read, because they would look current.
    fn lose_sight(&mut self, index: usize) {
        for place in self.apps.iter_mut().filter_map(|app| app.places.get_mut(&index)) {
            place.queue = QueueStatus::default();
            place.dead_letters = None;
            place.stored_retries = None;
            place.jobs = None;
            place.knows_retries = false;
        }
        if let Some(listener) = self.listeners.get_mut(index) {
            listener.depth = None;
            listener.is_out_of_sight = true;
        }
        self.follow_outages();
    }

    fn with(&mut self, app: &str, change: impl FnOnce(&mut AppBoard)) {
        if let Some(board) = self.app(app) {
            change(board);
        }
    }
}

#[cfg(test)]
mod feed_tests;
#[cfg(test)]
mod legacy_tests;
#[cfg(test)]
mod public_tests;
#[cfg(test)]
mod two_server_tests;

#[cfg(test)]
mod tests {
    use super::Board;
    use crate::activator::launch::Target;
    use crate::activator::monitoring::status::warnings::NewWarning;
    use crate::activator::monitoring::status::{ListenerState, QueueStatus, WarningId};
    use crate::activator::notification::Notice;
    use crate::activator::supervisor::testing::{config, notice};
    use std::time::SystemTime;

    #[test]
    fn what_was_seen_by_a_listener_that_is_switched_off_is_shown_and_used_no_more() {
        let board = Board::new(&config(&[""]), &["x".to_owned()], SystemTime::now());
        let seen: Notice = notice("S", "q0");
        let found = NewWarning { id: WarningId::QueueUnseen, text: "no".to_owned(), cure: "yes".into() };
        board.record_inspection(0, "app0", Some(Target::from(&seen)), QueueStatus::default(), vec![found]);
        assert_eq!(board.place("app0"), Some((0, Target::from(&seen))));
        assert_eq!(board.status().apps[0].warnings.len(), 1);
        board.listener(0, ListenerState::Disabled, None);
        assert_eq!(board.place("app0"), None);
        assert!(board.status().apps[0].warnings.is_empty());
    }

    #[test]
    fn a_failed_launch_is_forgotten_when_its_application_is_disabled() {
        let board = Board::new(&config(&[""]), &["x".to_owned()], SystemTime::now());
        board.lock().with("app0", |app| app.set_obstacle(Some("no program".to_owned()), SystemTime::now()));
        assert_eq!(board.status().apps[0].warnings.len(), 1);
        board.configure(&config(&["enabled = false"]), &["x".to_owned()]);
        assert_eq!(board.status().apps[0].warnings, []);
    }

    #[test]
    fn numbers_of_a_server_that_does_not_answer_are_not_shown_and_looked_for_once_it_does() {
        let board = Board::new(&config(&[""]), &["x".to_owned()], SystemTime::now());
        let seen: Notice = notice("S", "q0");
        let numbers = QueueStatus { depth: Some(7), oldest: Some(3), ..QueueStatus::default() };
        board.listener(0, ListenerState::Listening, None);
        assert!(!board.begin_full_poll(0));
        board.record_inspection(0, "app0", Some(Target::from(&seen)), numbers, Vec::new());
        board.record_service(0, Some(2), Vec::new());
        assert_eq!((board.status().apps[0].depth, board.wants_full_poll(0)), (Some(7), false));
        board.listener(0, ListenerState::Reconnecting, Some("it is away".to_owned()));
        let status = board.status();
        assert_eq!(
            (status.apps[0].depth, status.apps[0].oldest, status.listeners[0].depth),
            (None, None, None)
        );
        assert_eq!(board.place("app0"), Some((0, Target::from(&seen))), "a person can still kick it");
        assert!(!board.wants_full_poll(0));
        board.listener(0, ListenerState::Listening, None);
        assert!(board.wants_full_poll(0));
        assert!(board.begin_full_poll(0));
        assert!(!board.wants_full_poll(0));
    }
}
