//! One application's queue on one server: its location, what the login can see of it, and whether it lacks a handler.

use super::availability::Availability;
use super::due_rows::NewRows;
use super::hanging::{self, Backlog, Unread};
use super::held::{Held, count_locked, handlers_are_idle};
use super::missing_handler::{MissingHandler, SweepResult};
use super::missing_queue::missing_queue;
use super::scaling::Scaling;
use super::stall::{QueueProgress, StallCheck};
use super::switching::Switching;
use super::{FULL, PollContext, RETRY, concerns_only, nothing};
use super::{findings, full_disk};
use crate::activator::config::Application;
use crate::activator::inbox::Until;
use crate::activator::launch::Target;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::monitoring::status::{Board, QueueStatus, WarningId};
use crate::activator::notification::{Notice, QueueEvent};
use crate::activator::notifications::roster::{Addressee, PollRole};
use crate::activator::supervisor::Event;
use crate::activator::tasks::clock;
use crate::activator::text::errors;
use crate::admin::queue_snapshot::SessionsOfPoll;
use crate::client::inspect::Snapshot;
use crate::client::{
    self, Broker, DatabaseState, Error, EventNotification, MonitorState, QueueDetails, QueueLocation,
    QueueName, QueueState, Visible,
};
use crate::diagnosis::watching::{Watcher, time_until_late};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The time between two inspections of a queue that is gone or taken, so that a change is noticed within ten seconds.
pub(super) const WHILE_MISSING: Duration = Duration::from_secs(8);
/// The server's times may be off by this much.
const SERVER_CLOCK_STEP: Duration = Duration::from_millis(20);

/// A queue that is polled.
#[derive(Debug)]
pub(super) struct PolledQueue {
    pub(super) app: Arc<Application>,
    pub(super) location: QueueLocation,
    /// What this service did for the application at its last full poll.
    pub(super) role: PollRole,
    /// When it is inspected next, unless a full poll comes first.
    pub(super) inspect_at: Instant,
    pub(super) is_inspected: bool,
    /// When its handlers are checked next, unless a sweep comes first.
    pub(super) check_at: Instant,
    pub(super) availability: Availability,
    pub(super) missing_handler: MissingHandler,
    pub(super) scaling: Scaling,
    pub(super) stall: StallCheck,
    pub(super) new_rows: NewRows,
    /// The names to give a handler; `None` while the queue is not known to be on this server.
    pub(super) target: Option<Target>,
    /// Its `object_id`, if the login can see its depth.
    pub(super) counted_as: Option<i32>,
    backlog: Backlog,
    progress: QueueProgress,
    pub(super) held: Held,
    /// The ids of the warnings at the last inspection.
    pub(super) warned: Vec<WarningId>,
    /// Whether it is a watch's queue that only another activator serves.
    pub(super) is_taken: bool,
    /// Whether the database has a record that feeds read it.
    pub(super) is_recorded: bool,
    /// Whether the login has ever seen the queue's definition.
    was_visible: bool,
    can_select: bool,
    /// Whether the login had RECEIVE on the queue at the last full poll.
    pub(super) can_receive: bool,
    /// The name of that login.
    pub(super) login: String,
    /// Whether the login could access the queue's database at the last poll.
    is_accessible: bool,
    /// The queue's database and `object_id`, if the login can see its monitor.
    monitor: Option<(String, i32)>,
    pub(super) switching: Switching,
}

/// What one inspection has read of a queue that exists.
struct Inspection<'a> {
    /// When the inspection began.
    looked_at: Instant,
    state: QueueState,
    snapshot: Snapshot,
    watcher: Watcher<'a>,
    unread: Unread,
}

impl PolledQueue {
    /// A queue that has not been polled yet; `None` if its names are not valid.
    pub(super) fn new(app: &Arc<Application>, launches: u64, has_taken_over: bool) -> Option<Self> {
        let name = QueueName::in_schema(&app.on.schema, &app.on.queue).ok()?;
        Some(Self {
            location: QueueLocation::in_database(&app.on.database, name),
            app: Arc::clone(app),
            role: PollRole::None,
            inspect_at: clock::now(),
            is_inspected: false,
            check_at: clock::now(),
            availability: Availability::default(),
            scaling: Scaling::default(),
            stall: StallCheck::default(),
            new_rows: NewRows::default(),
            missing_handler: MissingHandler::new(launches, has_taken_over),
            target: None,
            counted_as: None,
            backlog: Backlog::default(),
            progress: QueueProgress::default(),
            held: Held::default(),
            warned: Vec::new(),
            is_taken: false,
            is_recorded: false,
            was_visible: false,
            can_select: false,
            can_receive: false,
            login: String::new(),
            is_accessible: false,
            monitor: None,
            switching: Switching::default(),
        })
    }

    /// The same queue for its application as it is configured now.
    pub(super) fn of(self, app: &Arc<Application>) -> Self {
        Self { app: Arc::clone(app), ..self }
    }

    /// Whether a handler may be missing: it is on this server, none runs, and its jobs are not paused.
    pub(super) fn is_idle(&self, board: &Board) -> bool {
        let has_processes = self.app.kind.http().is_none();
        let is_paused = board.job_limit(&self.app.name) == Some(0);
        has_processes
            && self.target.is_some()
            && !self.is_taken
            && !is_paused
            && MissingHandler::is_idle(board.handlers(&self.app.name))
    }

    /// The name of its job queue as the catalog spells it, if no feed runs and one would be launched for a job. A
    /// launch that is pending outside a pause of the queue waits for a backoff.
    pub(super) fn ready_for_jobs(&self, board: &Board) -> Option<QueueName> {
        if !self.app.kind.launches_feeds_for_jobs() {
            return None;
        }
        let target = self.target.as_ref()?;
        let mut handlers = board.handlers(&self.app.name);
        handlers.pending &= board.job_limit(&self.app.name) != Some(0);
        QueueName::in_schema(&target.schema, &target.queue).ok().filter(|_| MissingHandler::is_idle(handlers))
    }

    /// Whether the login may SELECT from the queue.
    pub(super) fn is_readable(&self) -> bool {
        self.can_select
    }

    /// The queue's database, if the queue is on this server and the login may enter the database.
    pub(super) fn accessible_database(&self) -> Option<&str> {
        self.target.as_ref().filter(|_| self.is_accessible).map(|target| target.database.as_str())
    }

    /// Adds the state of the queue monitor to the result of a sweep, if messages may be waiting and the login can see
    /// the monitor.
    pub(super) async fn add_monitor_state(
        &self,
        ready: Option<bool>,
        broker: &Broker,
    ) -> client::Result<SweepResult> {
        let mut swept = SweepResult { ready, monitor: None };
        if let (true, Some((database, id))) = (ready != Some(false), &self.monitor) {
            swept.monitor = Some(broker.queue_monitor(database, *id).await?.map(|monitor| monitor.state));
        }
        Ok(swept)
    }

    /// Whether the server has asked for a reader again since this time. It does that only after a RECEIVE.
    pub(super) async fn was_notified_since(
        &self,
        time: Option<Instant>,
        broker: &Broker,
    ) -> client::Result<bool> {
        let Some((time, (database, id))) = time.zip(self.monitor.as_ref()) else { return Ok(false) };
        let elapsed = clock::since(time);
        Ok(broker
            .admin()
            .activation_age(database, *id)
            .await?
            .is_some_and(|age| age + SERVER_CLOCK_STEP < elapsed))
    }

    /// Inspects the queue and writes the result to the board. Returns when to do so again, if that is sooner than usual.
    pub(super) async fn inspect(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        here: &DatabaseState,
        known_services: &[String],
        sessions: &mut SessionsOfPoll,
    ) -> client::Result<Option<Instant>> {
        let looked_at = clock::now();
        let state = self.read_state(broker, context, here).await?;
        self.report_watch(context, state.as_ref(), known_services).await;
        let Some(state) = state else {
            self.report_to_supervisor(context).await;
            return Ok(None);
        };
        if state.details == Visible::Known(None) {
            self.report_missing_queue(broker, context).await?;
            return Ok(Some(looked_at + WHILE_MISSING));
        }

        self.follow_visibility(&state, looked_at);
        self.learn(&state);
        self.report_to_supervisor(context).await;
        let unread = self.follow_backlog(broker, &context.board, &state).await?;

        let to = context.roster.borrow().addressee(context.listener, &state);
        let watcher = self.watcher(&context.board, &state, &to, known_services);
        let snapshot = broker.admin().snapshot_of_queue(&state, sessions).await?;
        self.stall.pending_for = sessions.pending_for(&snapshot);
        let inspection = Inspection { looked_at, state, snapshot, watcher, unread };

        let mut found = self.diagnose(context, &inspection).await;
        found.retain(|found| findings::is_status_warning(found, &inspection.watcher));
        found.extend(findings::jobs_on_watch(&self.app));

        let attend_at = self.attend(broker, context, &inspection.state, looked_at, &mut found).await;
        self.check_readers(broker, context, &inspection, &mut found).await?;

        let recheck_at = self.publish(context, &inspection, found);
        Ok(attend_at.into_iter().chain(recheck_at).min())
    }

    /// Stops polling a queue that does not exist, and tells the supervisor and the board.
    async fn report_missing_queue(&mut self, broker: &Broker, context: &PollContext) -> client::Result<()> {
        self.stop_polling();
        self.availability.lose();
        self.report_to_supervisor(context).await;

        let config = context.config.borrow().clone();
        let found = missing_queue(broker, &config, &self.app).await?;
        self.warned = vec![found.id];
        context.board.record_inspection(context.listener, &self.app.name, None, nothing(), vec![found]);
        Ok(())
    }

    /// Inspects a queue again soon if it has become hidden. To a login without VIEW DEFINITION on the database, a
    /// dropped queue looks like a hidden one.
    fn follow_visibility(&mut self, state: &QueueState, looked_at: Instant) {
        let is_visible = state.details.missing().is_none();
        if self.was_visible && !is_visible {
            self.inspect_by(looked_at + WHILE_MISSING);
        }
        self.was_visible |= is_visible;
    }

    /// Describes this activator to the checks of the queue.
    fn watcher<'a>(
        &self,
        board: &Board,
        state: &QueueState,
        to: &'a Addressee,
        known_services: &'a [String],
    ) -> Watcher<'a> {
        Watcher {
            service: &to.service,
            broker: to.broker.clone(),
            known_services,
            reenables: self.app.reenable.is_some(),
            busy_seconds: self.busy_seconds(board, state),
        }
    }

    /// Finds the problems of the queue, its notifications and its past handlers. They also decide whether the queue
    /// counts as available, and whether scaling can rely on notifications.
    async fn diagnose(&mut self, context: &PollContext, inspection: &Inspection<'_>) -> Vec<NewWarning> {
        let Inspection { state, snapshot, watcher, .. } = inspection;
        let mut found = findings::of_queue(&self.app.on, state, snapshot, watcher);
        found.retain(|found| findings::concerns(&self.app, found));
        // A queue that holds its jobs back stays notified, because nobody receives.
        found.retain(|found| {
            found.id != WarningId::StuckNotified || context.board.job_limit(&self.app.name).is_none()
        });
        self.follow_availability(context, &found).await;

        if self.availability.is_enabled != Some(false) {
            self.end_resolved_faults(&context.board, state, &found);
            found.extend(findings::of_handlers(&self.app, &self.missing_handler, self.monitor.is_some()));
        }
        if self.missing_handler.is_lost() && self.missing_handler.exits_without_receive() == 0 {
            found.push(findings::lost(&self.app.on, snapshot, watcher));
        }

        self.scaling.learn(&found);
        found
    }

    /// Adds the problems of the queue's readers to `found`: a feed that may not receive, a process that hangs, a
    /// session that holds messages, and another activator that has taken the watch.
    async fn check_readers(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        inspection: &Inspection<'_>,
        found: &mut Vec<NewWarning>,
    ) -> client::Result<()> {
        let Inspection { looked_at, state, snapshot, watcher, unread } = inspection;
        if self.app.kind.feed().is_some() && self.is_accessible && !state.can_receive {
            found.push(super::rights::no_receive(&self.app.on, state));
        }

        found.extend(self.attend_to_hanging(context, *unread, *looked_at).await);
        found.extend(self.held.poll(broker, &context.board, &self.app, &self.location, state).await?);
        self.warn_of_taken_watch(state, snapshot, watcher.known_services, found);
        Ok(())
    }

    /// Writes the queue's status and warnings to the board. Returns when to check them again, if that is sooner than
    /// usual.
    fn publish(
        &mut self,
        context: &PollContext,
        inspection: &Inspection<'_>,
        found: Vec<NewWarning>,
    ) -> Option<Instant> {
        let Inspection { state, snapshot, watcher, .. } = inspection;
        let status = QueueStatus { held: self.held.seconds(), ..status(state, watcher) };

        // A new warning is checked again before it becomes an alert, because a deployment causes brief ones.
        let has_news = found.iter().any(|found| !self.warned.contains(&found.id));
        let pause =
            if has_news { Some(RETRY) } else { time_until_late(snapshot).map(|time| time.max(RETRY)) };

        self.warned = found.iter().map(|found| found.id).collect();
        context.board.record_inspection(context.listener, &self.app.name, self.target.clone(), status, found);
        pause.map(|pause| clock::now() + pause)
    }

    /// Ends the warnings about a lost notification and about handlers that did not receive, if their cause is gone or
    /// `found` names it. The sweeps do so only while no handler runs.
    fn end_resolved_faults(&mut self, board: &Board, state: &QueueState, found: &[NewWarning]) {
        let judge = &mut self.missing_handler;
        judge.count_notifications(board.notifications(&self.app.name));
        if found.iter().any(|found| findings::explains_silence(found.id)) {
            judge.expect_no_notification();
        }
        if state.ready == Visible::Known(false) {
            judge.saw_empty_queue(clock::now());
        }
        let monitor = state.monitor.as_ref().known().and_then(Option::as_ref);
        if monitor.is_some_and(|it| it.state == MonitorState::ReceivesOccurring) {
            judge.saw_progress();
        }
    }

    /// Returns since when messages have waited without any being received. The work of another activator must not be
    /// taken for a failure of this one's handlers, or for a lost session.
    async fn follow_backlog(
        &mut self,
        broker: &Broker,
        board: &Board,
        state: &QueueState,
    ) -> client::Result<Unread> {
        let now = clock::now();
        let running = board.handlers(&self.app.name).running;
        let mut unread = self.backlog.observe(state, running, now);
        let may_hang = self.app.kind.feed().is_none() && running > 0;
        if !may_hang
            || !self.can_select
            || unread.since.or(unread.despite_readers).is_none_or(|since| since == now)
        {
            self.progress = QueueProgress::default();
        } else if self.progress.poll(broker, &self.location, self.counted_as).await? {
            unread = self.backlog.saw_progress(clock::now());
        }

        let has_moved = unread.since >= Some(now);
        if has_moved && handlers_are_idle(board, &self.app, state) {
            self.held.saw_other_reader();
        }
        let is_guessing = self.monitor.is_none() && self.missing_handler.exits_without_receive() > 0;
        if is_guessing && (has_moved || count_locked(broker, &self.location, state).await? > Some(0)) {
            self.missing_handler.saw_progress();
        }
        Ok(unread)
    }

    /// Reads the state of the queue. Returns `None` if it is not on this server, or if another service polls it.
    async fn read_state(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        here: &DatabaseState,
    ) -> client::Result<Option<QueueState>> {
        let mut state = None;
        self.role = context.roster.borrow().role(context.listener, &self.app);
        if self.role != PollRole::None && !self.belongs_elsewhere(context, &here.server_name) {
            state = broker.inspect_queue(&self.location).await?;
            context.roster.send_if_modified(|roster| roster.saw(context.listener, &self.app, state.as_ref()));
            self.role = context.roster.borrow().role(context.listener, &self.app);
        }

        if self.role != PollRole::Poll {
            self.stop_polling();
            self.stall = StallCheck::default();
            context.board.leave(context.listener, &self.app.name);
            return Ok(None);
        }

        if state.is_none() {
            self.stop_polling();
            if context.board.lacks_database(context.listener, &self.app.name) {
                self.availability.lose();
                self.inspect_by(clock::now() + WHILE_MISSING);
            }
        }
        Ok(state)
    }

    /// How long a RECEIVE may stay uncommitted because it may be that of a working handler.
    fn busy_seconds(&self, board: &Board, state: &QueueState) -> i64 {
        if handlers_are_idle(board, &self.app, state) {
            return 0;
        }
        self.app.hang.after.and_then(|after| i64::try_from(after.as_secs()).ok()).unwrap_or(i64::MAX)
    }

    /// Finds hanging processes, and asks the supervisor to stop them if `hang.end` is set. Any response of an inspection
    /// can be slow, so the messages are known to have waited only until its start, `looked_at`.
    async fn attend_to_hanging(
        &self,
        context: &PollContext,
        unread: Unread,
        looked_at: Instant,
    ) -> Option<NewWarning> {
        full_disk::restart_silence(&context.board, &self.app.name, unread).await;
        let processes = context.board.silences(&self.app.name);
        let hanging = hanging::hanging(self.app.hang, &processes, unread.since, looked_at);
        let Some(found) = hanging::found(&self.app.on, self.app.hang, &hanging) else {
            let silent = hanging::hanging(self.app.hang, &processes, unread.despite_readers, looked_at);
            return hanging::found_beside_readers(&self.app.on, self.app.hang, &silent);
        };

        if self.app.hang.end {
            for (process, _) in &hanging {
                let event = Event::Unfit { launch: process.launch, reason: found.text.clone() };
                // Sending fails only if the event loop has ended, and then every process has been asked to exit.
                let _ = context.events.send(event, Until::Safe).await.map(drop);
            }
        }
        let running = context.board.handlers(&self.app.name).running;
        if !self.app.hang.end && hanging.len() == running as usize && running < self.app.max {
            self.ask_for_another(context).await;
        }
        Some(found)
    }

    /// Asks for another handler as a notification would, where the server sends none.
    pub(super) async fn ask_for_another(&self, context: &PollContext) {
        let Some(Target { server, database, schema, queue }) = self.target.clone() else { return };
        let event = QueueEvent::QueueActivation;
        let notice = Notice { event, server, database, schema, queue, post_time: None };
        let event = Event::Notified { listener: context.listener, notice };
        let _ = context.events.send(event, Until::Safe).await.map(drop);
    }

    /// The longest time between inspections that still finds a hanging process or a held message in time.
    pub(super) fn longest_pause(&self) -> Duration {
        self.app.hang.after.map_or(FULL, |after| FULL.min(after / 2))
    }

    /// Makes the next inspection due no later than this time.
    pub(super) fn inspect_by(&mut self, time: Instant) {
        self.inspect_at = self.inspect_at.min(time);
    }

    /// Whether to skip this queue because its application names another server. That is the case with `strict_server`,
    /// or if the queue was found on the named server.
    fn belongs_elsewhere(&self, context: &PollContext, server: &str) -> bool {
        let Some(wanted) = &self.app.on.server else { return false };
        let is_other = wanted.to_lowercase() != server.to_lowercase();
        is_other && (self.app.strict_server || context.board.is_placed_on(&self.app.name, wanted))
    }

    fn stop_polling(&mut self) {
        self.target = None;
        self.monitor = None;
        self.can_select = false;
        self.availability.is_enabled = None;
    }

    /// Handles a queue that cannot be polled now. The other queues are still polled, and this one is inspected soon.
    ///
    /// # Errors
    /// Returns `error` if it concerns the whole connection: the server does not respond, or is failing over.
    pub(super) fn set_aside(&mut self, context: &PollContext, error: Error) -> client::Result<()> {
        if !concerns_only(&self.app.on.database, context.link.options().database(), &error) {
            return Err(error);
        }
        self.stop_polling();
        let found = findings::unseen(&self.app.on, &errors::chain(&error));
        context.board.record_inspection(context.listener, &self.app.name, None, nothing(), vec![found]);
        self.availability.lose();
        self.inspect_at = clock::now() + RETRY;
        Ok(())
    }

    fn learn(&mut self, state: &QueueState) {
        let details = state.details.as_ref().known().and_then(Option::as_ref);
        let named = |details: &QueueDetails| {
            (details.name.schema().map(str::to_owned), details.name.name().to_owned())
        };
        let (schema, queue) = details.map(named).unwrap_or_default();
        self.target = Some(Target {
            server: state.database.server_name.clone(),
            database: state.database.database.clone(),
            schema: schema.unwrap_or_else(|| self.app.on.schema.clone()),
            queue: if queue.is_empty() { self.app.on.queue.clone() } else { queue },
        });
        self.is_accessible = state.database.is_accessible;
        self.can_select = state.ready.missing().is_none();
        self.can_receive = state.can_receive;
        self.login.clone_from(&state.database.login);
        self.counted_as = state.depth.known().and(details).map(|details| details.id);
        self.availability.is_enabled = details.map(|details| details.is_receive_enabled);

        // Only polling slows a failing legacy handler down, so it must not trust a monitor that cannot notify.
        let cannot_notify =
            state.monitor == Visible::Known(None) || self.availability.is_enabled == Some(false);
        let uses_monitor =
            state.monitor.missing().is_none() && !(cannot_notify && self.app.ignores_exit_code());
        let id = details.map(|details| details.id).filter(|_| uses_monitor);
        self.monitor = id.map(|id| (state.database.database.clone(), id));
    }
}

/// The status of a queue, for the board.
fn status(state: &QueueState, to: &Watcher<'_>) -> QueueStatus {
    let monitor = state.monitor.as_ref().known();
    let monitor =
        monitor.map(|monitor| monitor.as_ref().map_or_else(|| "NONE".to_owned(), |it| it.state.to_string()));
    QueueStatus {
        depth: state.depth.known(),
        oldest: state.oldest.known().flatten().map(|age| age.as_secs()),
        held: None,
        monitor_state: monitor,
        notification: state.notifications.as_ref().known().map(|all| notification(all, to)),
    }
}

/// The name of the event notification that starts the application, or what is wrong with it.
fn notification(all: &[EventNotification], to: &Watcher<'_>) -> String {
    let mut ours =
        all.iter().filter(|one| one.event == "QUEUE_ACTIVATION" && to.known_services.contains(&one.service));
    match ours.next() {
        None => "missing".to_owned(),
        Some(one) if !one.has_conversation => "dead".to_owned(),
        Some(one) => one.name.clone(),
    }
}
