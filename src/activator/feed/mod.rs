//! Feed mode: the activator receives messages, and passes them to a handler line by line.
//!
//! A feed belongs to one handler process and is a consumer of the client's delivery engine, which decides what
//! is committed, retried, dead-lettered and ended. The feeds of one application share an engine.
//!
//! `host.rs` connects and runs the engine's loop.
//! `feeder.rs` hands the messages of a batch over one at a time, `protocol.rs` reads and writes the lines, and
//! `exchange` tracks what the handler has said. Its replies are sent when the batch is settled, so each is sent
//! once. A message that comes again carries a higher attempt, also after a restart (`deliveries.rs`).
//!
//! A feed starts and ends no process. It reports when a handler is to be ended.

mod body;
mod breakdown;
mod deliveries;
mod envelope_headers;
mod exchange;
mod feeder;
mod handler;
mod handler_log;
mod header;
mod host;
mod protocol;
mod records;
#[cfg(test)]
mod retry_tests;
#[cfg(test)]
pub(super) mod samples;
mod spool;
mod wear;

// The command line uses the same message format.
pub(crate) use body::{AnsweredBody, BodyFields, Content, Decoding};
pub(crate) use breakdown::Exit;
pub(crate) use envelope_headers::HeaderValues;
pub(crate) use header::{Header, rfc3339};
pub(super) use records::{is_blameless, keep_broker_error};

use crate::activator::config::{ConnectionString, DeadLetter, FeedSettings};
use crate::activator::connections::Pools;
use crate::activator::launch::LaunchId;
use crate::activator::monitoring::status::FeedProgress;
use crate::activator::text::lines::readable;
use crate::client::engine::{Engine, EngineSettings, Leasing, RetryDelay, RetryRule};
use crate::client::runtime::{HashMap, HashSet};
use crate::client::{Backoff, BrokerOptions, PoisonAction, QueueName};
use deliveries::Deliveries;
use spool::Spool;
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;
use tokio::process::{ChildStdin, ChildStdout};
use tokio::sync::SetOnce;
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;

/// The backoff while the server is unreachable.
pub(super) const UNREACHABLE: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(10));

/// The pause between the attempts of an endpoint doubles up to this, unless `http.retry` is longer.
const LONGEST_HTTP_RETRY: Duration = Duration::from_secs(60);

/// How long a stopping feed may take to end the conversations that its handler has asked to end.
pub(super) const FINISHING: Duration = Duration::from_secs(10);

/// The resources that all feeds of a daemon share.
#[derive(Debug)]
pub(crate) struct FeedResources {
    deliveries: Deliveries,
    /// By application, server and database.
    engines: Mutex<HashMap<[String; 3], KeptEngine>>,
    spool: Spool,
    /// The applications that have been warned of a body that is not text.
    warned_of_encoding: Mutex<HashSet<String>>,
    pub(super) pools: Pools,
}

/// The engine of an application on one server, which outlives its handler processes.
#[derive(Debug)]
struct KeptEngine {
    engine: Arc<Engine>,
    /// All jobs of an engine use the connection string of its first feed. Ordered feeds each have their own.
    jobs_connection: Option<ConnectionString>,
}

impl FeedResources {
    /// Loads what an earlier daemon left in the state folder.
    pub(crate) fn open(state_dir: &Path) -> std::io::Result<Self> {
        let deliveries = Deliveries::open(state_dir)?;
        let spool = Spool::open(state_dir)?;
        Ok(Self {
            deliveries,
            engines: Mutex::default(),
            spool,
            warned_of_encoding: Mutex::default(),
            pools: Pools::default(),
        })
    }

    /// The engine of an application. A reload that changes its settings, or the connection of its jobs, replaces it.
    fn engine(&self, assignment: &Assignment, settings: EngineSettings) -> Arc<Engine> {
        let key = [assignment.app.clone(), assignment.options.describe_server(), assignment.database.clone()];
        let mut engines = self.engines.lock().unwrap_or_else(PoisonError::into_inner);
        let jobs_connection = settings.runs_jobs().then(|| assignment.connection.clone());
        let fits =
            |kept: &&KeptEngine| kept.engine.settings == settings && kept.jobs_connection == jobs_connection;
        if let Some(kept) = engines.get(&key).filter(fits) {
            return Arc::clone(&kept.engine);
        }
        let engine = Arc::new(Engine::new(settings, Arc::default()));
        engines.insert(key, KeptEngine { engine: Arc::clone(&engine), jobs_connection });
        engine
    }
}

pub(super) fn engine_settings(settings: &FeedSettings, max_readers: u32, queue: QueueName) -> EngineSettings {
    let action = match settings.dead_letter {
        DeadLetter::Table => PoisonAction::Park,
        DeadLetter::EndConversation => PoisonAction::EndConversation,
    };

    // For jobs, each key replaces only its own part of the default.
    let for_jobs = RetryRule::for_jobs();
    let jobs = settings.jobs;
    let attempts = jobs.is_none_or(|jobs| jobs.has_attempts).then_some(settings.attempts.max(1));
    let delay = match jobs {
        _ if !settings.schedule().is_empty() => RetryDelay::Scheduled(settings.schedule().to_vec()),
        Some(jobs) if !jobs.has_retry => for_jobs.delay.clone(),
        _ if settings.http.is_some() => {
            RetryDelay::Growing(Backoff::new(settings.retry, settings.retry.max(LONGEST_HTTP_RETRY)))
        }
        _ => RetryDelay::Fixed(settings.retry),
    };

    EngineSettings {
        retries: RetryRule { attempts, delay, action, ..for_jobs },
        leasing: jobs.map(|_| Leasing::Jobs),
        most_messages: settings.batch,
        max_readers: max_readers as usize,
        records_services: true,
        end_first: settings.end.clone(),
        notifies_sender: settings.notify_sender,
        ..EngineSettings::new(queue)
    }
}

/// The tables without which an application cannot start.
pub(super) fn needed_tables(settings: &EngineSettings) -> &'static [&'static str] {
    match (settings.runs_jobs(), settings.retries.delay.is_scheduled()) {
        (true, _) => &crate::client::JOB_TABLES,
        (false, true) => &["retries"],
        (false, false) => &[],
    }
}

/// The application, queue and settings of one feed.
#[derive(Debug, Clone)]
pub(crate) struct Assignment {
    pub(crate) app: String,
    pub(crate) launch: LaunchId,
    /// The server and database of the queue.
    pub(crate) options: BrokerOptions,
    /// The configured text that `options` come from.
    pub(crate) connection: ConnectionString,
    pub(crate) database: String,
    pub(crate) schema: String,
    pub(crate) queue: String,
    pub(crate) settings: FeedSettings,
    /// How many handlers the application can have at the same time.
    pub(crate) max: u32,
    /// Longest time for the answers to one message.
    pub(crate) timeout: Option<Duration>,
    /// User and group of the handler, if they are not the daemon's.
    pub(crate) owner: Option<(u32, u32)>,
    /// The progress of the feed, for the status.
    pub(crate) progress: Arc<FeedProgress>,
}

/// How a feed ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Ending {
    /// The feed was idle or was stopped, the handler is due to be replaced (`wear.rs`), or it has exited with 0.
    /// The end of its input asks it to exit.
    Finished {
        /// Whether it may have left messages, for which the server sends no further notification.
        needs_successor: bool,
    },
    /// The handler or the server has failed, for this reason.
    Broken(String),
}

/// Connects a feed with the task that waits for its process.
#[derive(Debug, Clone, Default)]
pub(crate) struct Signals {
    /// Tells the feed to stop after the message in flight. If the handler dies from now on, no attempt is counted.
    pub(crate) stop: CancellationToken,
    /// Why the handler is stopped, if `hang.end` stops it. Like a timeout, this counts as an attempt.
    pub(crate) hang: Arc<OnceLock<String>>,
    /// The handler process has exited. A process that it started may still hold its pipes open.
    pub(crate) exit: Arc<SetOnce<Exit>>,
    /// The feed cancels this when the handler has read a message and the result is committed.
    pub(crate) working: CancellationToken,
}

/// Feeds one handler until the feed is idle, is asked to stop, or fails. When asked to stop, it waits for the message
/// in flight. A panic ends only this feed.
pub(crate) async fn feed(
    assignment: Assignment,
    shared: Arc<FeedResources>,
    pipes: (ChildStdin, ChildStdout),
    signals: Signals,
) -> Ending {
    let (input, output) = pipes;

    // A `JoinSet` aborts the task when this future is dropped.
    let mut task = JoinSet::new();
    task.spawn(host::run(assignment, shared, input, output, signals));
    ending_of(task.join_next().await.expect("it was spawned"))
}

fn ending_of(ended: Result<Ending, JoinError>) -> Ending {
    match ended {
        Ok(finished @ Ending::Finished { .. }) => finished,
        // The reason can contain text from the handler, either directly or within a server error.
        Ok(Ending::Broken(reason)) => Ending::Broken(readable(reason.as_bytes())),
        Err(failed) => Ending::Broken(format!("its feed failed: {failed}")),
    }
}

#[cfg(test)]
mod tests {
    use super::{Ending, ending_of};

    #[tokio::test]
    async fn a_feed_that_panics_is_a_broken_one() {
        let failed = tokio::spawn(async { panic!("no such message") }).await;
        let Ending::Broken(reason) = ending_of(failed) else { panic!() };
        assert!(reason.contains("its feed failed") && reason.contains("no such message"), "{reason}");
    }
}
