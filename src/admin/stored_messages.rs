//! How many dead letters, retries and jobs each queue of a database has, and whether one is due for its handler.

use std::time::Duration;

use super::statements::stored_messages as texts;
pub(crate) use super::statements::stored_messages::SummaryPart;
use super::{Admin, optional};
use crate::client::error::Result;
use crate::client::inspect::snapshot::Jobs;
use crate::client::runtime::HashMap;
use crate::client::statements::snapshot::FORMER_DEAD_LETTER_LIMIT;
use crate::client::values::{QueueName, Row};

/// A summary of `ssbroker.dead_letters` and `ssbroker.retries` in one database. Queue names compare without
/// regard to case, as they do in the activator's configuration.
#[derive(Debug, Default)]
pub(crate) struct StoredMessages {
    /// `None` if the dead letters were not counted.
    source: Option<Source>,
    dead_letters: HashMap<String, u64>,
    retries: HashMap<String, Retries>,
    jobs: JobsByQueue,
    outside: HashMap<String, OutsideQueue>,
    /// Whether row-level security hides the retries and jobs of the queues from which this login may not receive.
    pub(crate) is_consumer: bool,
}

/// Where the dead letters were counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Source {
    Table,
    Procedure,
}

/// The retries and the requeued dead letters of one queue.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Retries {
    pub(crate) count: u64,
    /// How long the first has been due; `None` if none is due.
    pub(crate) due_for: Option<Duration>,
    /// The highest id of the retries that were counted.
    pub(crate) newest: Option<i64>,
    due: DueRows,
    /// The requeued letters that are on no retry schedule.
    pub(crate) letters: u64,
    /// The conversation groups that have such a letter due. Each can keep one handler busy.
    pub(crate) letter_groups: u64,
}

/// The keyed messages in the pump and the requeued letters of one queue.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct OutsideQueue {
    pub(crate) messages: u64,
    /// The age of the oldest, in seconds.
    pub(crate) oldest: Option<u64>,
}

/// The rows that a consumer of one queue could take now.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DueRows {
    pub(crate) count: u64,
    /// When the last retry or requeued dead letter became due, in milliseconds on the server's clock.
    pub(crate) latest: Option<i64>,
}

/// The jobs of the queues of one database.
#[derive(Debug, Default)]
pub(crate) struct JobsByQueue {
    /// `None` if this login cannot count them.
    counts: Option<HashMap<String, Jobs>>,
    /// Whether the counts include the settings of each queue.
    has_settings: bool,
}

impl Jobs {
    /// The most jobs that the queue's settings allow to be running a second from now. `None` if it has no limit.
    pub(crate) fn most_running(&self) -> Option<u64> {
        let running = self.running.unsigned_abs();
        if self.paused_seconds.is_some() {
            return Some(running);
        }
        let burst =
            |(count, seconds): (i32, i32)| count.unsigned_abs().div_ceil(seconds.unsigned_abs().max(1));
        let by_rate = self.rate_count.zip(self.rate_seconds).map(|rate| running + u64::from(burst(rate)));
        let by_count = self.max_running.map(|most| running.max(most.unsigned_abs().into()));
        by_rate.into_iter().chain(by_count).min()
    }
}

impl JobsByQueue {
    pub(crate) fn of(&self, queue: &QueueName) -> Option<Jobs> {
        Some(self.counts.as_ref()?.get(&queue.quoted().to_lowercase()).cloned().unwrap_or_default())
    }

    /// Adds a row from `counts_if_permitted`.
    fn add(&mut self, row: &Row) -> Result<()> {
        let by_queue = self.counts.get_or_insert_default();
        if row.columns().len() == 1 {
            self.has_settings = row.get::<i32>("has_settings")? == 1;
        } else {
            let jobs = jobs_of(row)?;
            by_queue.insert(jobs.queue.to_lowercase(), jobs);
        }
        Ok(())
    }
}

/// Reads the counts of one queue. The row has its settings only if it comes from the view.
pub(crate) fn jobs_of(row: &Row) -> Result<Jobs> {
    let mut jobs = Jobs {
        queue: row.get("queue")?,
        running: row.get("running")?,
        waiting: row.get("waiting")?,
        due: row.get("due")?,
        due_seconds: row.get("due_seconds")?,
        failing: row.get("failing")?,
        postponed: row.get("postponed")?,
        ..Jobs::default()
    };

    if row.columns().iter().any(|column| column == "max_running") {
        jobs.running_seconds = row.get::<Option<i64>>("running_seconds")?.unwrap_or_default();
        jobs.paused_seconds = row.get("paused_seconds")?;
        jobs.pause_reason = row.get("pause_reason")?;
        jobs.rate_count = row.get("rate_count")?;
        jobs.rate_seconds = row.get("rate_seconds")?;
        jobs.max_running = row.get("max_running")?;
        jobs.keep_seconds = row.get("keep_seconds")?;
        jobs.consumer_seconds = row.get("consumer_seconds")?;
    }
    Ok(jobs)
}

impl StoredMessages {
    /// The number of dead letters of a queue, without requeued and cancelled ones. `None` if the table is missing or this
    /// login may not count it.
    pub(crate) fn dead_letters(&self, queue: &QueueName) -> Option<u64> {
        let may_be_cut_off = self.source? == Source::Procedure
            && self.dead_letters.values().sum::<u64>() == FORMER_DEAD_LETTER_LIMIT.unsigned_abs();
        self.dead_letters.get(&queue.quoted().to_lowercase()).copied().or((!may_be_cut_off).then_some(0))
    }

    /// The retries and requeued dead letters of a queue, due or not. `None` if neither table was read.
    pub(crate) fn retries(&self, queue: &QueueName) -> Option<Retries> {
        let found = self.retries.get(&queue.quoted().to_lowercase()).copied();
        found.or((self.source == Some(Source::Table)).then(Retries::default))
    }

    pub(crate) fn jobs(&self, queue: &QueueName) -> Option<Jobs> {
        self.jobs.of(queue)
    }

    pub(crate) fn outside(&self, queue: &QueueName) -> OutsideQueue {
        self.outside.get(&queue.quoted().to_lowercase()).copied().unwrap_or_default()
    }

    /// The retries that are due, without the requeued letters, which [`Self::outside`] counts.
    pub(crate) fn due_retries(&self, queue: &QueueName) -> u64 {
        self.retries(queue).map_or(0, |retries| retries.due.count.saturating_sub(retries.letters))
    }

    /// Whether a consumer of this queue's jobs should record now that it lives.
    pub(crate) fn misses_consumer(&self, queue: &QueueName) -> bool {
        let is_recent = |jobs: Jobs| jobs.consumer_seconds.is_some_and(|seconds| (0..10).contains(&seconds));
        self.jobs.has_settings && !self.jobs(queue).is_some_and(is_recent)
    }

    /// Whether a retry, a requeued dead letter or a job waits for a handler of this queue.
    pub(crate) fn has_due(&self, queue: &QueueName) -> bool {
        self.retries(queue).is_some_and(|retries| retries.due_for.is_some())
            || self.jobs(queue).is_some_and(|jobs| jobs.due > 0)
    }

    /// The retries, requeued dead letters and jobs that are due, without the jobs of a paused queue.
    pub(crate) fn due(&self, queue: &QueueName) -> DueRows {
        let retries = self.retries(queue).unwrap_or_default().due;
        let jobs = self.jobs(queue).filter(|jobs| jobs.paused_seconds.is_none());
        DueRows { count: retries.count + jobs.map_or(0, |jobs| jobs.due.unsigned_abs()), ..retries }
    }

    fn add(&mut self, row: &Row) -> Result<()> {
        let queue = optional::<String>(row, "queue")?.unwrap_or_default().to_lowercase();
        if let Some(source) = optional::<String>(row, "source")? {
            self.source = Some(if source == "table" { Source::Table } else { Source::Procedure });
        } else if let Some(count) = optional::<i64>(row, "count")? {
            *self.dead_letters.entry(queue).or_default() += count.unsigned_abs();
        } else if let Some(count) = optional::<i64>(row, "retries")? {
            let due_for = u64::try_from(row.get::<i64>("due_milliseconds")?).ok().map(Duration::from_millis);
            let retries = self.retries.entry(queue).or_default();
            retries.count += count.unsigned_abs();
            retries.due_for = retries.due_for.max(due_for);
            retries.newest = retries.newest.max(row.get::<Option<i64>>("newest")?);
            retries.due.count += row.get::<i64>("due_rows")?.unsigned_abs();
            retries.due.latest = retries.due.latest.max(row.get::<Option<i64>>("latest_due")?);
            retries.letters += row.get::<i64>("letters")?.unsigned_abs();
            retries.letter_groups += row.get::<i64>("letter_groups")?.unsigned_abs();
        } else if let Some(messages) = optional::<i64>(row, "messages")? {
            let oldest = Some(row.get::<i64>("seconds")?.max(0).unsigned_abs());
            self.outside.insert(queue, OutsideQueue { messages: messages.unsigned_abs(), oldest });
        } else if optional::<i32>(row, "is_consumer")?.is_some() {
            self.is_consumer = true;
        } else {
            self.jobs.add(row)?;
        }
        Ok(())
    }
}

impl Admin<'_> {
    /// Adds these parts to the summary of a database, in one request. A table that is missing or not permitted is not an
    /// error. A request that fails adds nothing.
    pub(crate) async fn count_stored(
        self,
        database: &str,
        queues: &[QueueName],
        parts: &[SummaryPart],
        stored: &mut StoredMessages,
    ) -> Result<()> {
        self.rows(&texts::summary(database, queues, parts)).await?.iter().try_for_each(|row| stored.add(row))
    }

    /// Records that these job queues have a consumer, which starts when a job is waiting.
    pub(crate) async fn note_idle_consumers(self, database: &str, queues: &[QueueName]) -> Result<()> {
        let statement = crate::client::statements::jobs::note_idle_consumers(database, queues);
        self.session().await?.execute(&statement).await.map(drop)
    }

    /// Records that a consumer reads these queues, although it starts only when a message is waiting.
    pub(crate) async fn record_readers(self, database: &str, queues: &[QueueName]) -> Result<()> {
        self.rows(&texts::record_readers(database, queues)).await.map(drop)
    }
}
