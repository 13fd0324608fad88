//! Polls the dead letters, the retries and the jobs, about which the server sends no notification.
//!
//! It reports the dead letters of every application's queue, and launches a feed-mode handler, or wakes the readers
//! of an HTTP endpoint, for a retry, a job or a requeued dead letter that is due.
//! It also passes the limits of a queue of jobs to the supervisor, and records that idle feeds are ready for jobs. One
//! request serves all queues of a database.

use super::watched::Watched;
use super::{Parts, concerns_only};
use crate::activator::config::Application;
use crate::activator::connections::Health;
use crate::activator::inbox::{Receipt, Until};
use crate::activator::supervisor::{Event, FeedEvent};
use crate::activator::tasks::beat;
use crate::activator::text::errors;
use crate::client::inspect::snapshot::Jobs;
use crate::client::{self, Broker, QueueName};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::{Duration, Instant};

/// Time between two polls. It also limits how often a handler is launched for a row that it does not take.
const POLL: Duration = Duration::from_secs(5);
/// Time between two polls while feeds wait for the end of a pause, or for a rate to allow more of them.
const WHILE_HELD_BACK: Duration = Duration::from_secs(1);
/// A poll scans the dead letters, so the pause is also this many times as long as the poll took.
const REST: u32 = 20;

/// The polling of one server.
#[derive(Debug)]
pub(super) struct StoredPoll {
    due_at: Instant,
    /// By the name of the database.
    health: HashMap<String, Health>,
    /// The applications whose jobs were paused at the last poll.
    paused: HashSet<String>,
    interval: Duration,
}

impl StoredPoll {
    pub(super) fn new() -> Self {
        Self { due_at: Instant::now(), health: HashMap::new(), paused: HashSet::new(), interval: POLL }
    }

    /// Makes the next poll due now.
    pub(super) fn hurry(&mut self) {
        self.due_at = Instant::now();
    }

    /// Polls if that is due, and returns when it is due next.
    pub(super) async fn poll(
        &mut self,
        broker: &Broker,
        parts: &Parts,
        queues: &[Watched],
    ) -> client::Result<Instant> {
        let started = Instant::now();
        if started < self.due_at {
            return Ok(self.due_at);
        }
        let mut databases: BTreeMap<&str, Vec<&Watched>> = BTreeMap::new();
        for queue in queues {
            match queue.accessible_database() {
                Some(database) => databases.entry(database).or_default().push(queue),
                None => {
                    parts.board.set_dead_letters(parts.index, &queue.app.name, None);
                    parts.board.set_stored_retries(parts.index, &queue.app.name, None);
                    parts.board.set_jobs(parts.index, &queue.app.name, None);
                }
            }
        }
        self.interval = POLL;
        for (database, queues) in databases {
            self.poll_database(broker, parts, database, &queues).await?;
        }
        let now = Instant::now();
        self.due_at = beat::after(now, self.interval).max(now + ((now - started) * REST).min(super::FULL));
        Ok(self.due_at)
    }

    /// An error that concerns only this database is logged once, and the last known counts are kept.
    async fn poll_database(
        &mut self,
        broker: &Broker,
        parts: &Parts,
        database: &str,
        queues: &[&Watched],
    ) -> client::Result<()> {
        let health = self.health.entry(database.to_owned()).or_default();
        let stored = match broker.admin().stored_messages(database).await {
            Ok(stored) => stored,
            Err(error) if !concerns_only(database, parts.link.options().database(), &error) => {
                return Err(error);
            }
            Err(error) => {
                if health.fails(&error) {
                    tracing::warn!(
                        target: "activator", service = parts.service,
                        "cannot read the dead letters and retries of database {database}, so they raise no \
                         warning and launch no handler until this works: {}", errors::chain(&error)
                    );
                }
                return Ok(());
            }
        };
        health.works();
        for queue in queues {
            let (app, name) = (&queue.app, queue.location.queue());
            parts.board.set_dead_letters(parts.index, &app.name, stored.dead_letters(name));
            parts.board.set_stored_retries(parts.index, &app.name, stored.retries(name));
            parts.board.set_jobs(parts.index, &app.name, stored.jobs(name));
            if app.kind.http().is_some() && stored.has_due(name) {
                parts.board.wake_readers(&app.name);
            }
            let is_resumed = self.follow_limit(parts, app, stored.jobs(name)).await;
            let is_wanted = app.kind.feed().is_some()
                && (stored.has_due(name) || is_resumed)
                && queue.is_idle(&parts.board);
            if let Some(target) = queue.target.clone().filter(|_| is_wanted) {
                let event = Event::Reconcile { listener: parts.index, target };
                // Sending fails only if the event loop has ended. The next poll shows whether a row is left.
                let _ = parts.events.send(event, Until::Safe).await.map(drop);
            }
        }
        let idle = queues.iter().filter_map(|queue| queue.ready_for_jobs(&parts.board));
        let idle: Vec<QueueName> = idle.filter(|name| stored.misses_consumer(name)).collect();
        if !idle.is_empty()
            && let Err(error) = broker.admin().note_idle_consumers(database, &idle).await
        {
            tracing::debug!(target: "activator", database, %error, "cannot record that idle feeds are ready for jobs");
        }
        Ok(())
    }

    /// Passes the limit of an application's jobs to the supervisor. Returns whether a pause has just ended.
    async fn follow_limit(&mut self, parts: &Parts, app: &Application, jobs: Option<Jobs>) -> bool {
        if !app.kind.launches_feeds_for_jobs() {
            return false;
        }
        let limit = parts.board.job_limit(&app.name);
        if limit == Some(0) || jobs.is_some_and(|jobs| jobs.rate_count.is_some() && jobs.running > 0) {
            self.interval = WHILE_HELD_BACK;
        }
        // Every poll reports it, so that the supervisor has it after any reload.
        parts.events.report(FeedEvent::JobLimit { app: app.name.clone(), limit }, Receipt::none()).await;
        let was_paused = self.paused.remove(&app.name);
        if limit == Some(0) {
            self.paused.insert(app.name.clone());
        }
        was_paused && limit != Some(0)
    }
}
