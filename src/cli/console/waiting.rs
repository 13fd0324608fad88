//! A common representation of the messages that have moved from their queue to a table: jobs, retries and requeued dead
//! letters.

use std::time::SystemTime;

use super::observation::rows_in;
use crate::cli::terminal;
use crate::client::inspect::{ScheduledRetry, Snapshot};
use crate::client::{Broker, Error, QueueName, RetryCount, SqlDateTime};

/// No index covers requeued dead letters, and new ones are only marked as requeued while there is no retry table. So if
/// the retry table exists, a dead-letter table with more rows than this is not searched.
const SEARCHED_LETTERS: i64 = 10_000;
/// The rows that one request reads.
const PAGE: u32 = 1_000;

/// Where a message waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    /// `ssbroker.retries`.
    Retries,
    /// `ssbroker.dead_letters`, with the cause `requeued`.
    Requeued,
    /// `ssbroker.work_items`.
    Jobs,
}

impl Source {
    pub(super) const ALL: [Self; 3] = [Self::Retries, Self::Requeued, Self::Jobs];

    /// The name of the form field with its ids.
    pub(super) fn field(self) -> &'static str {
        match self {
            Self::Retries => "retries",
            Self::Requeued => "requeued",
            Self::Jobs => "jobs",
        }
    }

    fn may_have_rows(self, snapshot: &Snapshot) -> bool {
        let (retries, letters) =
            (rows_in(snapshot, "retries"), rows_in(snapshot, "dead_letters").unwrap_or(0));
        match self {
            Self::Retries => retries.is_some_and(|rows| rows > 0),
            Self::Requeued => letters > 0 && (retries.is_none() || letters <= SEARCHED_LETTERS),
            Self::Jobs => rows_in(snapshot, "work_items").is_some_and(|rows| rows > 0),
        }
    }

    async fn page(
        self,
        broker: &Broker,
        queue: Option<&QueueName>,
        after: i64,
    ) -> Result<Vec<Waiting>, Error> {
        let idle = |retries: Vec<ScheduledRetry>| retries.into_iter().map(|retry| (retry, false)).collect();
        let rows = match self {
            Self::Retries => idle(broker.scheduled_retries(queue, after, PAGE).await?),
            Self::Requeued => idle(broker.requeued_letters(queue, after, PAGE).await?),
            Self::Jobs => broker.stored_jobs(queue, after, PAGE).await?,
        };
        Ok(rows.into_iter().map(|(retry, is_running)| Waiting::new(self, retry, is_running)).collect())
    }

    /// Makes a message due. Returns false if it is gone or is being tried.
    pub(super) async fn run_now(self, broker: &Broker, id: i64) -> Result<bool, Error> {
        match self {
            Self::Retries => broker.run_retry_now(id).await,
            Self::Requeued => broker.run_requeued_now(id).await,
            Self::Jobs => broker.run_job_now(id).await,
        }
    }

    /// Moves a message to the dead letters. Returns false if it is gone or is being tried.
    pub(super) async fn dead_letter(self, broker: &Broker, id: i64) -> Result<bool, Error> {
        match self {
            Self::Retries => broker.dead_letter_retry(id).await,
            Self::Requeued => broker.dead_letter_requeued(id).await,
            Self::Jobs => broker.dead_letter_job(id).await,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    /// A job under a lease, which no action changes.
    Running,
    /// It is due, and waits for a consumer.
    Waiting,
    /// It is not due yet.
    Delayed,
}

pub(super) struct Waiting {
    pub(super) source: Source,
    pub(super) id: i64,
    /// Quoted as in T-SQL.
    pub(super) queue: String,
    pub(super) state: State,
    pub(super) due: SqlDateTime,
    pub(super) attempts: u32,
    pub(super) message_type: String,
    /// Its last error. Empty for a job that has not failed.
    pub(super) reason: String,
}

impl Waiting {
    fn new(source: Source, retry: ScheduledRetry, is_running: bool) -> Self {
        let ScheduledRetry { id, queue, due, attempts, retries, reason, message_type, .. } = retry;
        let is_due = due.to_system_time().is_some_and(|due| due <= SystemTime::now());
        let state = match (is_running, is_due) {
            (true, _) => State::Running,
            (false, true) => State::Waiting,
            (false, false) => State::Delayed,
        };
        Self {
            source,
            id,
            queue,
            state,
            due,
            attempts: attempts.saturating_add(retries),
            message_type,
            reason,
        }
    }
}

/// The first `limit` messages of each table, and whether a table has more.
pub(super) async fn list(
    broker: &Broker,
    snapshot: &Snapshot,
    queue: Option<&str>,
    limit: usize,
) -> Result<(Vec<Waiting>, bool), Error> {
    let queue = queue.map(QueueName::new).transpose()?;
    let (mut all, mut has_more) = (Vec::new(), false);
    for source in Source::ALL.into_iter().filter(|source| source.may_have_rows(snapshot)) {
        let mut found = source.page(broker, queue.as_ref(), 0).await?;
        let mut is_full = found.len() == PAGE as usize;
        while let Some(last) = found.last().filter(|_| is_full && found.len() <= limit) {
            let next = source.page(broker, queue.as_ref(), last.id).await?;
            is_full = next.len() == PAGE as usize;
            found.extend(next);
        }
        has_more |= found.len() > limit;
        all.extend(found.into_iter().take(limit));
    }
    all.sort_by_key(|waiting| (waiting.state, waiting.due.to_system_time()));
    Ok((all, has_more))
}

/// How many messages wait for each queue.
#[derive(Clone, Debug, Default)]
pub(super) struct Counts {
    pub(super) retries: Vec<RetryCount>,
    pub(super) requeued: Vec<RetryCount>,
    /// The jobs that have failed.
    pub(super) jobs: Vec<RetryCount>,
    /// The tables that could not be counted, each with the server's error.
    pub(super) unread: Vec<(Source, String)>,
}

/// Counts the waiting messages. A table that this login cannot read is recorded in `unread` and is not an error.
pub(super) async fn count(broker: &Broker, snapshot: &Snapshot) -> Result<Counts, Error> {
    let mut counts = Counts::default();
    for source in Source::ALL.into_iter().filter(|source| source.may_have_rows(snapshot)) {
        let counted = match source {
            Source::Retries => broker.count_retries().await.map(|found| counts.retries = found),
            Source::Requeued => broker.count_requeued().await.map(|found| counts.requeued = found),
            Source::Jobs => broker.count_failed_jobs().await.map(|found| counts.jobs = found),
        };
        match counted {
            Err(error) if !error.is_unreachable() => counts.unread.push((source, terminal::chain(&error))),
            other => other?,
        }
    }
    Ok(counts)
}
