//! Polls the queues, independently of notifications, to find missing handlers and other problems.
//!
//! One task for each notification service, which uses that service's connection and no other. It polls the
//! applications that the [`Roster`] gives it, as follows:
//!
//! - [`sweep`], every second: one request for each group of queues, which asks for the first row that can be received
//!   and never counts rows. Its results are evaluated by the pure [`missing_handler`].
//! - *full poll*, at start, once a minute, after an outage, and for `activator status`. It *inspects* each queue: its
//!   settings, permissions, depth, age, monitor and event notifications. The pure [`findings`] turn them into warnings.
//! - the inspection of a single queue that is due sooner, such as one that is missing or has a new warning.
//! - whether a queue is enabled, while it is not or while its handlers fail ([`availability`]).
//! - the tables of dead letters and retries, every five seconds and with each full poll ([`stored`]). The check
//!   that delivery goes on follows it ([`stall`]).
//! - the depth and age of all queues, every five seconds ([`depths`]).
//! - the backlog of a busy feed, and of a busy queue without a working event notification, every second ([`scaling`]).
//! - the end of a process makes it poll that queue at once.
//!
//! With fewer permissions it does less, and reports once what is missing. A failed scan starts and ends nothing, and
//! launches by notification continue. Its only change on the server is one that an application can ask for
//! ([`switching`]).

mod availability;
mod depths;
mod due_rows;
pub(crate) mod findings;
mod full_disk;
mod group_counts;
mod hanging;
mod held;
mod missing_handler;
mod missing_queue;
mod polled_queue;
pub(crate) mod rights;
mod scaling;
mod set;
mod stall;
mod stored;
mod sweep;
mod switching;
pub(crate) mod taken_watch;
mod undrained;
mod watch_guard;

pub(crate) use missing_queue::missing_queue;
pub(crate) use set::Pollers;

use crate::activator::config::Config;
use crate::activator::connections::{Health, Link};
use crate::activator::inbox::EventSender;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::monitoring::status::{Board, FullPollRequest, QueueStatus, WarningId};
use crate::activator::notifications::reenabling::Reenabling;
use crate::activator::notifications::roster::Roster;
use crate::activator::tasks::clock;
use crate::activator::tasks::guarded;
use crate::activator::text::errors;
use crate::admin::queue_snapshot::SessionsOfPoll;
use crate::client::{self, Broker, DatabaseState, Error, ErrorKind, ServiceName};
use depths::DepthPoll;
use polled_queue::PolledQueue;
use std::sync::Arc;
use std::time::{Duration, Instant};
use stored::StoredPoll;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinError;
use tokio_util::sync::CancellationToken;

/// Time between two sweeps; the tasks of all services sweep at the same moments.
const SWEEP: Duration = Duration::from_secs(1);
/// The time between two full polls.
const FULL: Duration = Duration::from_secs(60);
/// Shortest time between two rounds, however often processes end.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Time to the next attempt after a failure.
const RETRY: Duration = Duration::from_secs(3);

/// The inputs and handles of the poller of one notification service.
#[derive(Debug, Clone)]
pub(crate) struct PollContext {
    /// Position of the service in the configuration.
    pub(crate) listener: usize,
    pub(crate) service: String,
    pub(crate) link: Link,
    pub(crate) config: watch::Receiver<Arc<Config>>,
    /// Shared by all pollers.
    pub(crate) roster: watch::Sender<Roster>,
    pub(crate) board: Board,
    pub(crate) reenabling: Reenabling,
    pub(crate) events: EventSender,
    pub(crate) stop: CancellationToken,
}

impl PollContext {
    /// Whether the notification queue is known to have messages, so that a missing event may still arrive. The session of
    /// a cut-off activator keeps those that it has received, and every later one of their conversations.
    async fn has_unread_events(&self, broker: &Broker) -> bool {
        let depth = async {
            let service = broker.inspect_service(&ServiceName::new(&*self.service).ok()?).await.ok()??;
            broker.inspect_queue(&service.queue).await.ok()??.depth.known()
        };
        depth.await > Some(0)
    }
}

/// Polls until it is stopped. An internal error ends only the current poll.
pub(crate) async fn run(context: PollContext, requests: mpsc::Receiver<FullPollRequest>) {
    let mut requests = Some(requests);
    let begin = || {
        // Requests from before an internal error get no answer, and new requests have no receiver.
        let requests = requests.take().unwrap_or_else(|| mpsc::channel(1).1);
        Poller::new(context.clone()).run(requests)
    };
    let tell = |fault: &JoinError| {
        tracing::error!(
            target: "activator", service = context.service,
            "queue polling failed with an internal error; restarting it: {fault}"
        );
    };
    guarded::run_again(context.stop.clone(), begin, tell).await;
}

struct Poller {
    context: PollContext,
    queues: Vec<PolledQueue>,
    full_poll_at: Instant,
    sweep_at: Instant,
    /// No queue is due for an inspection or a check before this time.
    queue_due_at: Instant,
    /// The revision of the board whose changes have been noticed.
    revision: u64,
    health: Health,
    stored: StoredPoll,
    depths: DepthPoll,
    /// Whether a full poll has reached the service's database since the last failure to do so.
    has_database: bool,
}

impl Poller {
    fn new(context: PollContext) -> Self {
        let now = clock::now();
        let mut poller = Self {
            context,
            queues: Vec::new(),
            full_poll_at: now,
            sweep_at: now,
            queue_due_at: now,
            revision: 0,
            health: Health::default(),
            stored: StoredPoll::new(),
            depths: DepthPoll::after(now),
            has_database: false,
        };
        poller.configure();
        poller
    }

    /// Applies the current configuration. A queue that remains keeps its state.
    fn configure(&mut self) {
        let config = Arc::clone(&self.context.config.borrow_and_update());
        let mut before = std::mem::take(&mut self.queues);
        for app in config.applications.iter().filter(|app| app.enabled) {
            let known = before.iter().position(|queue| queue.app.name == app.name && queue.app.on == app.on);
            let launches = self.context.board.handlers(&app.name).launches;
            let fresh = || PolledQueue::new(app, launches, config.pair.is_some());
            let mut kept = |at| before.swap_remove(at).of(app);
            self.queues.extend(known.map_or_else(fresh, |at| Some(kept(at))));
        }
        self.full_poll_at = clock::now();
    }

    async fn run(mut self, mut requests: mpsc::Receiver<FullPollRequest>) {
        let stop = self.context.stop.clone();
        let mut changes = self.context.board.changes();
        let mut config = self.context.config.clone();
        let mut roster = self.context.roster.subscribe();
        loop {
            let Some(next) = stop.run_until_cancelled(self.round()).await else { return };
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                Ok(()) = config.changed() => self.configure(),
                () = self.new_role(&mut roster) => self.full_poll_at = clock::now(),
                Some(request) = requests.recv() => self.poll_now(request).await,
                // A round follows every branch, so the timer comes late: on a slow server it is always due.
                () = tokio::time::sleep_until(next.into()) => {}
                Ok(()) = changes.changed() => tokio::time::sleep(MIN_POLL_INTERVAL).await,
            }
        }
    }

    /// Waits until this service has to take an application over, or to hand one back. One that is failing polls in full
    /// when it works again.
    async fn new_role(&self, roster: &mut watch::Receiver<Roster>) {
        // The channel stays open, because `context` has a sender.
        while roster.changed().await.is_ok() {
            let roster = roster.borrow();
            let has_changed =
                |queue: &PolledQueue| queue.role != roster.role(self.context.listener, &queue.app);
            if self.has_database && self.queues.iter().any(has_changed) {
                return;
            }
        }
    }

    async fn poll_now(&mut self, request: FullPollRequest) {
        self.full_poll_at = clock::now();
        let stop = self.context.stop.clone();
        if stop.run_until_cancelled(self.round()).await.is_some() {
            // The caller may have stopped waiting.
            let _ = request.send(());
        }
    }

    /// Runs one round and returns when the next is due.
    async fn round(&mut self) -> Instant {
        match self.poll_what_is_due().await {
            Ok(next) => {
                if self.health.works() {
                    tracing::debug!(
                        target: "activator", service = self.context.service, "polling the queues works again"
                    );
                }
                next
            }
            Err(error) => {
                self.tell_failure(&error);
                // Another service would get the same error from a query, but may still have a connection.
                if error.is_unreachable() || error.is_connection_lost() || !self.has_database {
                    self.has_database = false;
                    self.full_poll_at = clock::now();
                    self.context.roster.send_if_modified(|roster| roster.failed(self.context.listener));
                }
                clock::now() + RETRY
            }
        }
    }

    async fn poll_what_is_due(&mut self) -> client::Result<Instant> {
        let link = self.context.link.clone();
        let broker = link.broker().await?;
        let now = clock::now();
        if self.full_poll_at <= now || self.context.board.wants_full_poll(self.context.listener) {
            self.full_poll(broker).await?;
            self.stored.hurry();
            self.depths = DepthPoll::after(clock::now());
            self.sweep_at = now;
        } else if self.queue_due_at <= now {
            let due = self.positions(|queue| queue.inspect_at <= now);
            if !due.is_empty()
                && let Some(here) = broker.inspect_database(None).await?
            {
                self.inspect(broker, &here, due).await?;
            }
        }
        self.sweep_if_due(broker).await?;
        self.check_between_sweeps(broker).await?;

        let counts_at = self.poll_counts(broker).await?;
        let queues_at = self.queue_due_at.max(now + MIN_POLL_INTERVAL);
        Ok(self.full_poll_at.min(self.sweep_at).min(queues_at).min(counts_at))
    }

    /// Polls the depths and the tables if that is due, and returns when either is due next.
    async fn poll_counts(&mut self, broker: &Broker) -> client::Result<Instant> {
        let depths_at = self.depths.poll(broker, &self.context, &mut self.queues).await?;
        let stored_at = self.stored.poll(broker, &self.context, &mut self.queues).await?;
        Ok(depths_at.min(stored_at))
    }

    fn positions(&self, is_wanted: impl Fn(&PolledQueue) -> bool) -> Vec<usize> {
        (0..self.queues.len()).filter(|at| is_wanted(&self.queues[*at])).collect()
    }

    /// Runs a full poll of everything that the login can see.
    async fn full_poll(&mut self, broker: &Broker) -> client::Result<()> {
        let Some(here) = broker.inspect_database(None).await? else { return Ok(()) };
        self.has_database = true;
        if self.context.board.begin_full_poll(self.context.listener) {
            self.queues.iter_mut().for_each(|queue| queue.availability.lose());
        }
        self.context.roster.send_if_modified(|roster| roster.connected(self.context.listener, &here));

        // Only an inspection finds a message that has stalled on its way to the queue.
        let stalled_after = self.context.config.borrow().alerts.stalled_after;
        self.full_poll_at = clock::now() + stalled_after.map_or(FULL, |after| (after / 2).clamp(SWEEP, FULL));

        self.inspect_service(broker, &self.context.service).await?;
        self.inspect(broker, &here, (0..self.queues.len()).collect()).await
    }

    /// Inspects the queues at these positions. That takes a while if they are many, so the other polls go on meanwhile.
    async fn inspect(
        &mut self,
        broker: &Broker,
        here: &DatabaseState,
        mut due: Vec<usize>,
    ) -> client::Result<()> {
        let known_services: Vec<String> =
            self.context.config.borrow().notifications.iter().map(|one| one.name.clone()).collect();
        let mut sessions = SessionsOfPoll::default();
        let begun = clock::now();
        // An inspection can end a backoff, so those queues go first.
        due.sort_by_cached_key(|at| !self.context.board.handlers(&self.queues[*at].app.name).is_backing_off);

        let mut counts_at = Some(begun + SWEEP / 2);
        for at in due {
            let queue = &mut self.queues[at];
            queue.inspect_at = begun + queue.longest_pause();
            match queue.inspect(broker, &self.context, here, &known_services, &mut sessions).await {
                Ok(Some(sooner)) => queue.inspect_by(sooner),
                Ok(None) => {}
                Err(error) => queue.set_aside(&self.context, error)?,
            }
            queue.is_inspected = true;

            if clock::since(begun) >= SWEEP / 2 {
                self.sweep_if_due(broker).await?;
            }
            let now = clock::now();
            if counts_at.is_some_and(|at| at <= now) {
                // The inspections must finish, so slow counts get at most half of the time. Failing ones stay due, and
                // the end of the round reports their error.
                let has_counted = self.poll_counts(broker).await.is_ok();
                counts_at = has_counted.then(|| clock::now() + clock::since(now));
            }
        }
        Ok(())
    }

    async fn inspect_service(&self, broker: &Broker, service: &str) -> client::Result<()> {
        let Some(state) = broker.inspect_service(&ServiceName::new(service)?).await? else {
            // The listener already reports the missing service.
            self.context.board.record_service(self.context.listener, None, Vec::new());
            return Ok(());
        };
        if let Some(queue) = broker.inspect_queue(&state.queue).await? {
            let depth = queue.depth.known();
            let found = findings::of_service(service, &state, &queue);
            self.context.board.record_service(self.context.listener, depth, found);
        }
        Ok(())
    }

    /// Logs one line for each change, as a listener does. Nothing else depends on it.
    fn tell_failure(&mut self, error: &Error) {
        let reason = errors::chain(error);
        if self.health.fails(error) {
            tracing::warn!(
                target: "activator", service = self.context.service,
                "cannot poll the queues, so only notifications start handlers: {reason}; retrying"
            );
        }
        self.context.board.lose_sight(self.context.listener);
        let cure = "see the error; notifications still launch handlers".into();
        let text = format!("cannot poll the queues: {reason}");
        self.context.board.record_service(
            self.context.listener,
            None,
            vec![NewWarning { id: WarningId::ScanFailing, text, cure }],
        );
    }
}

/// Whether an error of a query about `database` leaves the server's other databases usable. A failover error
/// does, unless it is about the connection's own database.
pub(crate) fn concerns_only(database: &str, own_database: Option<&str>, error: &Error) -> bool {
    let is_own = own_database.is_some_and(|own| own.to_lowercase() == database.to_lowercase());
    error.server_number().is_some()
        && (!error.is_connection_lost() || (error.kind() == ErrorKind::Failover && !is_own))
}

/// The status of a queue that has not been polled yet.
fn nothing() -> QueueStatus {
    QueueStatus::default()
}

#[cfg(test)]
mod schedule_tests;
