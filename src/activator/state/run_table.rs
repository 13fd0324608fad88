//! Writes the runs of handlers to a database table if `[history]` is configured.
//!
//! A separate task writes them one by one over the connection of that notification service, and retries until it
//! succeeds. So an unreachable server or a missing table blocks nothing. Runs that overflow the buffer meanwhile are
//! only in the history file. Old rows are removed periodically.

use crate::activator::connections::{Health, Link, Links};
use crate::activator::launch::Outcome;
use crate::activator::state::history::Run;
use crate::activator::tasks::clock;
use crate::activator::text::errors;
use crate::admin::handler_runs::HandlerRun;
use crate::client::{self, Backoff};
use std::time::{Duration, Instant, SystemTime};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

/// The maximum number of runs waiting to be written.
const CAPACITY: usize = 1000;
/// How long rows are kept.
const KEEP: Duration = Duration::from_secs(30 * 24 * 3600);
/// How often expired rows are deleted, and how many per batch.
const FORGET_EVERY: Duration = Duration::from_secs(3600);
const AT_ONCE: u32 = 1000;
/// How often to check whether the service has a connection, or a new one.
const LISTENER_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The backoff between attempts.
const PAUSES: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));
/// The maximum number of characters of an application's name. The column holds 256 UTF-16 code units, and a character
/// takes at most two.
const LONGEST_NAME: usize = 128;
/// How long the last runs may take to be written when the daemon stops.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// The channel to the task that writes runs. The default writes to no table. Dropping it stops the writing.
#[derive(Debug, Default)]
pub(crate) struct RunTable {
    runs: Option<mpsc::Sender<HandlerRun>>,
    host: String,
    writer: JoinSet<()>,
}

impl RunTable {
    /// Starts writing runs to the database of this notification service. `host` is the name of this machine. Must be
    /// called within a Tokio runtime.
    pub(crate) fn of(service: String, links: Links, host: String) -> Self {
        let (sender, runs) = mpsc::channel(CAPACITY);
        let mut writer = JoinSet::new();
        writer.spawn(write(service, links, runs));
        Self { runs: Some(sender), host, writer }
    }

    /// Queues a run that ended at `ended`. Never blocks.
    pub(crate) fn note(&self, run: &Run, ended: SystemTime) {
        let Some(runs) = &self.runs else { return };
        if runs.try_send(row(run, ended, &self.host)).is_err() {
            let app = &run.app;
            let launch = tracing::field::display(run.launch_id);
            tracing::warn!(
                target: "activator", app, launch,
                "a run was not written to ssbroker.runs because {CAPACITY} others are waiting; it is in the \
                 history file"
            );
        }
    }

    /// Waits up to `FLUSH_TIMEOUT` for the remaining runs to be written.
    pub(crate) async fn finish(mut self) {
        drop(self.runs.take());
        let all = async { while self.writer.join_next().await.is_some() {} };
        if tokio::time::timeout(FLUSH_TIMEOUT, all).await.is_err() {
            tracing::warn!(
                target: "activator", "the last runs were not written to ssbroker.runs; they are in the history file"
            );
        }
    }
}

/// Writes runs until the channel is closed.
async fn write(service: String, links: Links, mut runs: mpsc::Receiver<HandlerRun>) {
    let mut health = Health::default();
    let mut forget_at = clock::now();
    while let Some(run) = runs.recv().await {
        loop {
            // Look the connection up each time, because a reload may have replaced it.
            let Some(link) = links.of(&service) else {
                tokio::time::sleep(LISTENER_CHECK_INTERVAL).await;
                continue;
            };
            let Err(error) = keep(&link, &run, &mut forget_at).await else { break };
            if health.fails(&error) {
                let reason = errors::chain(&error);
                tracing::warn!(
                    target: "activator", service,
                    "cannot write runs to the table ssbroker.runs: {reason}; retrying"
                );
            }
            // A new connection string ends the pause.
            let until = clock::now() + PAUSES.delay(health.failures().saturating_sub(1), 0.5);
            while clock::now() < until && links.of(&service).is_some_and(|now| now.is_same(&link)) {
                tokio::time::sleep(LISTENER_CHECK_INTERVAL).await;
            }
        }
        if health.works() {
            tracing::info!(target: "activator", service, "runs are written to the table ssbroker.runs");
        }
    }
}

async fn keep(link: &Link, run: &HandlerRun, forget_at: &mut Instant) -> client::Result<()> {
    let broker = link.broker().await?;
    broker.admin().keep_run(run).await?;
    if *forget_at <= clock::now() {
        *forget_at = clock::now() + FORGET_EVERY;
        while broker.admin().forget_runs(KEEP, AT_ONCE).await? == u64::from(AT_ONCE) {}
    }
    Ok(())
}

fn row(run: &Run, ended: SystemTime, host: &str) -> HandlerRun {
    let (exit_code, signal) = match run.outcome {
        Outcome::Code(code) => (Some(code), None),
        Outcome::Signal(signal) => (None, Some(signal)),
        Outcome::Unknown => (None, None),
    };
    HandlerRun {
        launch_id: run.launch_id.as_uuid(),
        app: run.app.chars().take(LONGEST_NAME).collect(),
        host: host.to_owned(),
        // Process ids are positive and fit in an `i32`.
        pid: run.pid.and_then(|pid| i32::try_from(pid).ok()),
        ended: ended.into(),
        seconds: run.seconds,
        exit_code,
        signal,
        stderr_tail: run.stderr_tail.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::row;
    use crate::activator::launch::{LaunchId, Outcome};
    use crate::activator::state::history::Run;
    use std::time::SystemTime;

    fn run(outcome: Outcome) -> Run {
        Run {
            app: "x".repeat(300),
            launch_id: LaunchId::from_u128(7),
            pid: Some(12),
            ended: "2026-01-01T00:00:00.000Z".to_owned(),
            seconds: Some(0.25),
            outcome,
            worker: None,
            timed_out: false,
            stderr_tail: "no\nmore".to_owned(),
        }
    }

    #[test]
    fn an_exit_code_and_a_signal_have_columns_of_their_own() {
        for (outcome, expected) in [
            (Outcome::Code(3), (Some(3), None)),
            (Outcome::Signal(9), (None, Some(9))),
            (Outcome::Unknown, (None, None)),
        ] {
            let row = row(&run(outcome), SystemTime::UNIX_EPOCH, "host");
            assert_eq!((row.exit_code, row.signal), expected);
            assert_eq!((row.launch_id.as_u128(), row.pid, row.seconds), (7, Some(12), Some(0.25)));
            assert_eq!((row.app.len(), row.host.as_str()), (128, "host"));
        }
    }
}
