//! How many dead letters, retries and jobs each queue of a database has, and whether one is due for its handler.

use super::Admin;
use super::statements::stored_messages as texts;
use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::inspect::snapshot::Jobs;
use crate::client::runtime::HashMap;
use crate::client::values::{QueueName, Row};

/// A summary of `ssbroker.dead_letters` and `ssbroker.retries` in one database. Queue names compare without
/// regard to case, as they do in the activator's configuration.
#[derive(Debug, Default)]
pub(crate) struct StoredMessages {
    has_dead_letter_table: bool,
    dead_letters: HashMap<String, u64>,
    due: HashMap<String, u64>,
    later: HashMap<String, u64>,
    jobs: JobsByQueue,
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
        (jobs.paused_seconds, jobs.pause_reason) = (row.get("paused_seconds")?, row.get("pause_reason")?);
        (jobs.rate_count, jobs.rate_seconds) = (row.get("rate_count")?, row.get("rate_seconds")?);
        (jobs.max_running, jobs.keep_seconds) = (row.get("max_running")?, row.get("keep_seconds")?);
        jobs.consumer_seconds = row.get("consumer_seconds")?;
    }
    Ok(jobs)
}

impl StoredMessages {
    /// The number of dead letters of a queue, without requeued and cancelled ones. `None` if the table is missing or this
    /// login may not read it.
    pub(crate) fn dead_letters(&self, queue: &QueueName) -> Option<u64> {
        let count = self.dead_letters.get(&queue.quoted().to_lowercase());
        self.has_dead_letter_table.then(|| count.copied().unwrap_or(0))
    }

    /// The number of retries and requeued dead letters of a queue, due or not. `None` if neither table was read.
    pub(crate) fn retries(&self, queue: &QueueName) -> Option<u64> {
        let name = queue.quoted().to_lowercase();
        let count = [&self.due, &self.later].iter().filter_map(|counts| counts.get(&name)).sum();
        (self.has_dead_letter_table || count > 0).then_some(count)
    }

    pub(crate) fn jobs(&self, queue: &QueueName) -> Option<Jobs> {
        self.jobs.of(queue)
    }

    /// Whether a consumer of this queue's jobs should record now that it lives.
    pub(crate) fn misses_consumer(&self, queue: &QueueName) -> bool {
        let is_recent = |jobs: Jobs| jobs.consumer_seconds.is_some_and(|seconds| (0..10).contains(&seconds));
        self.jobs.has_settings && !self.jobs(queue).is_some_and(is_recent)
    }

    /// Whether a retry, a requeued dead letter or a job waits for a handler of this queue.
    pub(crate) fn has_due(&self, queue: &QueueName) -> bool {
        self.due.contains_key(&queue.quoted().to_lowercase())
            || self.jobs(queue).is_some_and(|jobs| jobs.due > 0)
    }
}

/// Summarises the tables of a database in one request. A table that is missing or not permitted is not an error.
async fn read(sessions: &SessionPool, database: &str) -> Result<StoredMessages> {
    let mut session = sessions.get().await?;
    let mut stored = StoredMessages::default();
    for row in session.execute(&texts::summary(database)).await?.into_rows() {
        if row.columns().first().is_some_and(|column| column != "kind") {
            stored.jobs.add(&row)?;
            continue;
        }
        let counts = match row.get::<String>("kind")?.as_str() {
            "dead" => &mut stored.dead_letters,
            "due" => &mut stored.due,
            "later" => &mut stored.later,
            _ => {
                stored.has_dead_letter_table = true;
                continue;
            }
        };
        let queue = row.get::<String>("queue_name")?.to_lowercase();
        *counts.entry(queue).or_default() += row.get::<i64>("messages")?.unsigned_abs();
    }
    Ok(stored)
}

impl Admin<'_> {
    /// Summarises the dead letters and retries of a database.
    pub(crate) async fn stored_messages(self, database: &str) -> Result<StoredMessages> {
        read(self.sessions, database).await
    }

    /// Records that these queues of jobs have a consumer, which starts when a job is waiting.
    pub(crate) async fn note_idle_consumers(self, database: &str, queues: &[QueueName]) -> Result<()> {
        let statement = crate::client::statements::jobs::note_idle_consumers(database, queues);
        self.session().await?.execute(&statement).await.map(drop)
    }

    /// Counts the jobs of a database.
    pub(crate) async fn jobs_in(self, database: &str) -> Result<JobsByQueue> {
        let statement = crate::client::statements::Statement::look(
            crate::client::statements::jobs::overview::counts_if_permitted(database),
        );
        let mut jobs = JobsByQueue::default();
        self.session()
            .await?
            .execute(&statement)
            .await?
            .into_rows()
            .iter()
            .try_for_each(|row| jobs.add(row))?;
        Ok(jobs)
    }
}
