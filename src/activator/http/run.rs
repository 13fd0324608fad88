//! One run of an application: finds its queue on the configured servers and starts its readers.
//!
//! Notifications launch other handlers on every server that has their queue, so a run reads from every such
//! server too. `max` limits the requests of all servers together.
//!
//! Each reader needs a connection. So only the first one stays open, and the others open when there is work.

use super::endpoint::Endpoint;
use super::reader::keep_reading;
use super::slots::{InFlight, Slots};
use super::{Resources, Signals};
use crate::activator::config::{Application, ConnectionString, FeedSettings};
use crate::activator::connections::Pool;
use crate::activator::feed::{UNREACHABLE, engine_settings};
use crate::activator::inbox::Receipt;
use crate::activator::launch::LaunchId;
use crate::activator::monitoring::status::FeedProgress;
use crate::activator::supervisor::Event;
use crate::activator::tasks::clock;
use crate::activator::tasks::guarded;
use crate::activator::text::errors;
use crate::activator::text::lines::readable;
use crate::client::engine::Engine;
use crate::client::runtime::HashSet;
use crate::client::{self, Error, ErrorKind, QueueName, as_in_catalog, random_fraction};
use crate::diagnosis::fix::commands;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::{JoinError, JoinSet};
use uuid::Uuid;

/// How long readers may take to return their batches after their requests were cancelled.
const RETURNING: Duration = Duration::from_secs(5);
/// The activator polls the retries of a whole database in one request, and wakes the readers when a row is due. Their
/// own check is for when that poll fails.
const TABLE_CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// An application with one set of settings, from its start until it is paused, changed or stopped.
pub(super) struct Run {
    pub(super) app: Arc<Application>,
    pub(super) settings: FeedSettings,
    pub(super) endpoint: Endpoint,
    pub(super) slots: Slots,
    pub(super) resources: Resources,
    pub(super) signals: Signals,
    /// The server name and broker of each queue that is read. Several connection strings can lead to the same one.
    sources: Mutex<HashSet<(String, Uuid)>>,
}

/// The queue on one server.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) engine: Arc<Engine>,
    pub(super) progress: Arc<FeedProgress>,
    pub(super) pool: Arc<Pool>,
    /// How many readers have a batch.
    pub(super) busy: watch::Sender<u32>,
}

/// The result of looking up the queue through one connection string.
enum Lookup {
    Found(Arc<Engine>, Arc<Pool>),
    /// A queue that is read through another connection string.
    Duplicate,
    /// The server does not have the application's queue, or is excluded, for this reason.
    Elsewhere(String),
    /// The login may not receive from the queue, or cannot see it.
    Denied,
}

impl Run {
    /// Returns `None` for an application of another kind.
    pub(super) fn new(
        app: &Arc<Application>,
        resources: Resources,
        signals: Signals,
        in_flight: InFlight,
    ) -> Option<Self> {
        Some(Self {
            app: Arc::clone(app),
            settings: app.kind.feed()?.clone(),
            endpoint: Endpoint::new(app.kind.http()?.clone()),
            slots: Slots::new(app.max, in_flight),
            resources,
            signals,
            sources: Mutex::default(),
        })
    }

    /// Delivers until it is stopped, and then waits for the requests in flight.
    pub(super) async fn deliver(self: Arc<Self>, connections: Vec<ConnectionString>) {
        let Signals { stop, ended, .. } = &self.signals;
        let _ended = ended.drop_guard_ref();
        let connections = crate::activator::connections::by_server(connections, &self.app.on.database);
        let app = &self.app.name;
        let board = &self.resources.board;
        let mut servers = JoinSet::new();
        let mut followed = Vec::new();
        let is_only = connections.len() == 1;
        for of_server in connections {
            if stop.is_cancelled() {
                break;
            }

            let id = LaunchId::random();
            let progress = Arc::new(FeedProgress::default());
            board.follow(app, id, Arc::clone(&progress));
            progress.set_gone(None);
            followed.push(id);
            servers.spawn(Arc::clone(&self).serve(of_server, progress, is_only));
        }
        tokio::select! {
            () = async { while servers.join_next().await.is_some() {} } => {}
            () = self.overdue() => tracing::warn!(target: "activator", app, "the readers of {app} did not stop and are abandoned"),
        }
        followed.into_iter().for_each(|id| board.unfollow(app, id));
    }

    /// Cancels the requests that outlast a stop, and completes when their readers should have ended too.
    async fn overdue(&self) {
        let Signals { stop, cancel, .. } = &self.signals;
        stop.cancelled().await;
        let grace = async {
            // A job holds no transaction and blocks nothing, so only a shutdown cuts it short.
            if self.app.kind.runs_jobs() {
                let shutdown = self.resources.shutdown.cancelled();
                let _ = tokio::time::timeout(self.endpoint.settings.timeout, shutdown).await;
            }
            tokio::time::sleep(self.app.stop_grace).await;
        };
        cancel.run_until_cancelled(grace).await;
        cancel.cancel();
        tokio::time::sleep(RETURNING).await;
    }

    /// Holds all requests until this time, as `Retry-After` has asked, and shows the wait in the status.
    pub(super) fn hold_requests(&self, until: Option<Instant>) {
        // Under the lock, so that an older state cannot overwrite a newer one.
        let mut wait = self.endpoint.requested_wait();
        *wait = until.max(*wait);
        // The status belongs to the next run once this one is stopped.
        if !self.signals.stop.is_cancelled() {
            self.resources.board.set_retry_after(&self.app.name, wait.filter(|until| *until > clock::now()));
        }
    }

    pub(super) fn end_retry_after(&self) {
        self.endpoint.reopen();
        self.hold_requests(None);
    }

    /// Pauses the application as `activator pause` does, because its endpoint has answered 410.
    pub(super) async fn pause(&self, progress: &FeedProgress, reason: &str) {
        // The response may be from a URL that a reload has just replaced.
        if self.signals.stop.is_cancelled() {
            return;
        }
        self.signals.stop.cancel();
        let app = self.app.name.clone();
        let resume = self.resources.board.own_address().line(commands::resume(&app));
        tracing::warn!(target: "activator", app, "pausing {app} until `{resume}` because {reason}");
        progress.set_gone(Some(reason.to_owned()));
        self.resources.events.report(Event::Paused { app }, Receipt::none()).await;
    }

    /// Reads the queue on the server of these connections. `is_only` says that there is no other server.
    async fn serve(
        self: Arc<Self>,
        connections: Vec<ConnectionString>,
        progress: Arc<FeedProgress>,
        is_only: bool,
    ) {
        let mut failures = 0;
        let source = loop {
            match self.signals.stop.run_until_cancelled(self.choose(&connections, is_only)).await {
                None | Some(Ok(Lookup::Duplicate)) => return progress.set_unreadable(None),
                Some(Ok(Lookup::Found(engine, pool))) => {
                    break Source { engine, progress, pool, busy: watch::Sender::new(0) };
                }
                Some(Ok(Lookup::Elsewhere(reason))) if is_only => {
                    self.cannot_receive(&progress, reason, failures)
                }
                Some(Ok(Lookup::Denied)) => {
                    let reason =
                        format!("the queue {} is missing, or no login has RECEIVE on it", self.app.on);
                    self.cannot_receive(&progress, reason, failures);
                }
                // The listener reports a server that cannot be reached, which may not even have this queue.
                Some(Err(error)) if is_only || !error.is_unreachable() => {
                    self.cannot_receive(&progress, describe(&error), failures);
                }
                Some(_) => progress.set_unreadable(None),
            }
            self.back_off(&mut failures).await;
        };

        let app = &self.app.name;
        let on = &self.app.on;
        tracing::info!(target: "activator", app, "delivering the messages of {on} to the endpoint of {app}");
        let mut readers = JoinSet::new();
        source.progress.attach_engine(&source.engine);
        for number in 0..self.app.max {
            let run = Arc::clone(&self);
            let source = source.clone();
            let app = app.clone();
            let begin = move || keep_reading(Arc::clone(&run), source.clone(), number);
            let log = move |error: &JoinError| {
                tracing::error!(target: "activator", app, "a reader of {app} failed with an internal error; restarting it: {error}");
            };
            readers.spawn(guarded::run_again(self.signals.stop.clone(), begin, log));
        }

        while readers.join_next().await.is_some() {}
    }

    /// Tries the connections of one server until one may receive. Otherwise returns the first obstacle.
    async fn choose(&self, connections: &[ConnectionString], is_only: bool) -> client::Result<Lookup> {
        let has_choice = !is_only || connections.len() > 1;
        let mut obstacle = None;
        for connection in connections {
            let lookup = self.look_up(connection, has_choice).await;
            let is_final = match &lookup {
                Ok(lookup) => matches!(lookup, Lookup::Found(..) | Lookup::Duplicate),
                // The other connections have the same address.
                Err(error) => error.kind() == ErrorKind::Connect && error.server().is_none(),
            };
            if is_final {
                return lookup;
            }
            obstacle = obstacle.or(Some(lookup));
        }
        obstacle.unwrap_or(Ok(Lookup::Denied))
    }

    /// Without a choice of logins the permission is not checked, because the reader's own error says more.
    async fn look_up(&self, connection: &ConnectionString, has_choice: bool) -> client::Result<Lookup> {
        let on = &self.app.on;
        let server = self.resources.records.pools.get(connection, None);
        let Some(database) = server.broker().await?.inspect_database(Some(&on.database)).await? else {
            return Ok(Lookup::Elsewhere(format!("the server has no database {}", on.database)));
        };

        let name = database.server_name.to_lowercase();
        if self.app.strict_server && on.server.as_ref().is_some_and(|wanted| wanted.to_lowercase() != name) {
            return Ok(Lookup::Elsewhere(format!(
                "strict_server excludes the server {}",
                database.server_name
            )));
        }

        let source = (name, database.broker_id);
        if self.sources.lock().unwrap_or_else(PoisonError::into_inner).contains(&source) {
            return Ok(Lookup::Duplicate);
        }
        // Another tenant's login would leave a failed login in the server's log at each try.
        if has_choice && !database.is_accessible && database.state == "ONLINE" {
            return Ok(Lookup::Denied);
        }

        let pool = self.resources.records.pools.get(connection, Some(&database.database));
        let queue = QueueName::in_schema(&*on.schema, &*on.queue)?;
        let broker = pool.broker().await?;
        let queue = as_in_catalog(broker.sessions(), queue).await?;
        if has_choice && broker.admin().has_permission(&queue.quoted(), "RECEIVE").await? != Some(true) {
            return Ok(Lookup::Denied);
        }

        if !self.sources.lock().unwrap_or_else(PoisonError::into_inner).insert(source) {
            return Ok(Lookup::Duplicate);
        }

        let mut settings = engine_settings(&self.settings, self.app.max, queue);
        settings.table_check_interval = TABLE_CHECK_INTERVAL;
        Ok(Lookup::Found(Arc::new(Engine::new(settings, Arc::default())), pool))
    }

    pub(super) fn cannot_receive(&self, progress: &FeedProgress, reason: String, failures: u32) {
        if failures == 0 {
            let app = &self.app.name;
            tracing::warn!(target: "activator", app, "cannot receive messages for {app}: {reason}; retrying");
        }
        progress.set_unreadable(Some(reason));
    }

    async fn back_off(&self, failures: &mut u32) {
        let pause = tokio::time::sleep(UNREACHABLE.delay(*failures, random_fraction()));
        *failures = failures.saturating_add(1);
        self.signals.stop.run_until_cancelled(pause).await;
    }
}

pub(super) fn describe(error: &Error) -> String {
    readable(errors::chain(error).as_bytes())
}
