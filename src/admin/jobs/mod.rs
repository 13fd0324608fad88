//! The methods of [`Admin`] with which `ssbroker jobs` and the console read and manage jobs.
//!
//! A `queue` of type `&str` is a quoted name, as the tables store it.

mod id;
pub(crate) mod incoming;
mod model;

use std::collections::BTreeMap;
use std::time::Duration;

use uuid::Uuid;

pub(crate) use super::statements::job_control::changes::{JobChange, JobOutcome};
pub(crate) use super::statements::job_control::lists::{BodyPart, JobState, JobTable};
use super::statements::job_control::{self as texts, backlog, changes, lists};
pub(crate) use super::statements::job_control::{JOB_BATCH, JobSettings};
use super::{Admin, Selector};
use crate::admin::stored_messages::jobs_of;
use crate::client::error::{CREATE_TABLES, Error, ErrorKind, Result};
use crate::client::inspect::snapshot::Jobs;
use crate::client::statements::{Statement, jobs};
use crate::client::values::QueueName;
pub(crate) use id::{JobId, WebhookId};
pub(crate) use model::{Activity, Backlog, DeadJob, Job, JobGroup, QueueAccess};

/// How often a change tries a job or a conversation group that is locked, and the pause in between.
const LOCKED_TRIES: u32 = 10;
const WHILE_LOCKED: Duration = Duration::from_millis(100);

fn needs_upgrade(what: &str) -> Error {
    let text = format!(
        "this database does not have {what} yet; add that with `ssbroker setup upgrade --yes` where \
         ssbroker.work_items exists, or else with {CREATE_TABLES}"
    );
    Error::new(ErrorKind::ObjectMissing, text)
}

fn or_upgrade(error: Error, what: &str) -> Error {
    if error.kind() == ErrorKind::ObjectMissing {
        needs_upgrade(what).in_database(error.database())
    } else {
        error
    }
}

#[derive(Debug, Default)]
pub(crate) struct JobTables {
    /// In the order in which a message passes them.
    pub(crate) readable: Vec<JobTable>,
    /// The error for each table that this login may not read.
    pub(crate) denied: Vec<Error>,
}

impl JobTables {
    fn add(&mut self, table: Result<JobTable>) -> Result<()> {
        match table {
            Ok(table) => self.readable.push(table),
            Err(error) if error.kind() == ErrorKind::ObjectMissing => {}
            Err(error) if error.kind() == ErrorKind::PermissionDenied => self.denied.push(error),
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

impl Admin<'_> {
    /// The table of jobs. It fails if the database has none, or if this login may not read it.
    pub(crate) async fn job_table(self) -> Result<JobTable> {
        self.rows(&texts::check_table()).await?;
        Ok(JobTable::Jobs)
    }

    /// The tables of retries, requeued letters and jobs that exist. It fails if this login can read none of them.
    pub(crate) async fn unfinished_tables(self) -> Result<JobTables> {
        let mut tables = JobTables::default();
        // Only a query can tell a table that is missing from one that is hidden.
        for table in [JobTable::Retries, JobTable::Requeued] {
            tables.add(self.job(table, 0).await.map(|_| table))?;
        }
        match self.job_table().await {
            Err(error) if tables.readable.is_empty() => return Err(error),
            table => tables.add(table)?,
        }
        Ok(tables)
    }

    pub(crate) async fn queue_access(self, queue: &QueueName) -> Result<QueueAccess> {
        let row = self.only_row(&texts::queue_access(&queue.quoted())).await?;
        let flag = |name: &str| row.get::<i32>(name).map(|flag| flag == 1);
        let name = row.get::<Option<String>>("name")?;
        let may_receive = flag("may_receive")?;
        let as_given = QueueName::in_schema(queue.schema().unwrap_or("dbo"), queue.name())?;
        Ok(QueueAccess {
            database: row.get("database_name")?,
            is_visible: name.is_some(),
            name: name.unwrap_or_else(|| as_given.quoted()),
            may_receive,
            sees_definitions: flag("sees_definitions")?,
            hides_jobs: flag("is_consumer")? && !may_receive,
        })
    }

    /// The matching jobs that follow the id `after` in the order of their table.
    pub(crate) async fn list_jobs(
        self,
        table: JobTable,
        filter: &Selector,
        after: Option<i64>,
        limit: u32,
        body: BodyPart,
    ) -> Result<Vec<Job>> {
        let rows = self.rows(&lists::list(table, filter, after, limit, body)).await;
        let rows = rows.map_err(|error| match table {
            JobTable::Finished => or_upgrade(error, "a history of jobs"),
            _ => error,
        })?;
        rows.iter().map(|row| Job::from_row(table, row)).collect()
    }

    /// One job with its body.
    pub(crate) async fn job(self, table: JobTable, id: i64) -> Result<Option<Job>> {
        let filter = Selector::of_id(id);
        Ok(self.list_jobs(table, &filter, None, 1, BodyPart::Whole).await?.pop())
    }

    /// The record that a job has left when it became a dead letter.
    pub(crate) async fn dead_job(self, id: i64) -> Result<Option<DeadJob>> {
        let rows = self.rows(&texts::dead_job(id)).await;
        rows.map_err(|error| or_upgrade(error, "the ids of dead jobs"))?
            .last()
            .map(DeadJob::from_row)
            .transpose()
    }

    /// The id of the job that each of these dead letters was, by the letter's number. It is empty if the database keeps
    /// no such ids, or if this login may not read them.
    ///
    /// The message identifies the job, because a user's trigger can hide a number, and a TRUNCATE uses the numbers again.
    pub(crate) async fn jobs_of_letters(self, letters: &[(i64, WebhookId)]) -> Result<BTreeMap<i64, i64>> {
        let mut jobs = BTreeMap::new();
        for batch in letters.chunks(JOB_BATCH as usize) {
            let messages: Vec<WebhookId> = batch.iter().map(|(_, message)| *message).collect();
            let rows = match self.rows(&texts::dead_jobs_of(&messages)).await {
                Err(error)
                    if matches!(error.kind(), ErrorKind::ObjectMissing | ErrorKind::PermissionDenied) =>
                {
                    break;
                }
                rows => rows?,
            };
            let dead = rows.iter().map(DeadJob::from_row).collect::<Result<Vec<_>>>()?;

            for &(number, message) in batch {
                // A message that has died again after a requeue has had several ids.
                let matches = dead.iter().filter(|job| {
                    job.message == message && (job.letter == number || job.has_unique_message())
                });
                jobs.extend(
                    matches.max_by_key(|job| (job.letter == number, job.id)).map(|job| (number, job.id)),
                );
            }
        }
        Ok(jobs)
    }

    /// Counts the matching jobs for each queue and state, and with `by_error` for each last error. It returns at most
    /// `limit` groups, the largest first.
    pub(crate) async fn group_jobs(
        self,
        table: JobTable,
        filter: &Selector,
        by_error: bool,
        limit: u32,
    ) -> Result<Vec<JobGroup>> {
        self.rows(&lists::group(table, filter, by_error, limit))
            .await?
            .iter()
            .map(JobGroup::from_row)
            .collect()
    }

    /// Changes at most [`JOB_BATCH`] jobs, and returns the outcome for each. A job that is locked gets a second.
    pub(crate) async fn change_jobs(self, ids: &[i64], change: JobChange) -> Result<Vec<JobOutcome>> {
        let mut outcomes = vec![JobOutcome::Locked; ids.len()];
        for round in 0..LOCKED_TRIES {
            let open: Vec<usize> = (0..ids.len()).filter(|at| outcomes[*at] == JobOutcome::Locked).collect();
            if open.is_empty() {
                break;
            } else if round > 0 {
                tokio::time::sleep(WHILE_LOCKED).await;
            }
            let statement = changes::change_jobs(&open.iter().map(|at| ids[*at]).collect::<Vec<_>>(), change);
            let row = self.only_row(&statement).await.map_err(Error::into_commit_outcome)?;
            for (at, number) in open.into_iter().zip(row.get::<Vec<u8>>("outcomes")?) {
                outcomes[at] = JobOutcome::from_number(number);
            }
        }
        Ok(outcomes)
    }

    /// Says why a change has skipped each of at most [`JOB_BATCH`] retries or requeued letters.
    pub(crate) async fn why_unchanged(self, table: JobTable, ids: &[i64]) -> Result<Vec<JobOutcome>> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let selector = Selector { ids: Some(ids.to_vec()), ..Selector::default() };
        let left = self.list_jobs(table, &selector, None, JOB_BATCH, BodyPart::Nothing).await?;
        let is_left = |id: &i64| left.iter().any(|job| job.id == *id);
        Ok(ids.iter().map(|id| if is_left(id) { JobOutcome::Locked } else { JobOutcome::Gone }).collect())
    }

    /// Makes the ends of conversations due that waited for jobs which are gone. They would wait for up to 15 minutes.
    pub(crate) async fn release_conversation_ends(self, queue: &str) -> Result<()> {
        let rows = self.rows(&changes::waiting_ends(queue)).await?;
        let ids = rows.iter().map(|row| row.get("id")).collect::<Result<Vec<i64>>>()?;
        for batch in ids.chunks(JOB_BATCH as usize) {
            self.change_jobs(batch, JobChange::Run).await?;
        }
        Ok(())
    }

    /// The counts and the settings of each queue that has jobs, settings or the mark of a consumer.
    pub(crate) async fn job_queues(self) -> Result<Vec<Jobs>> {
        self.rows(&Statement::look(jobs::overview::counts())).await?.iter().map(jobs_of).collect()
    }

    /// Fails if the database has no settings for jobs, or if this login may not read them.
    pub(crate) async fn check_job_settings(self) -> Result<()> {
        let checked = self.rows(&texts::check_settings()).await;
        checked.map(drop).map_err(|error| or_upgrade(error, "settings for jobs"))
    }

    pub(crate) async fn set_jobs(self, queue: &str, settings: &JobSettings) -> Result<()> {
        self.rows(&texts::set_jobs(queue, settings)).await.map(drop).map_err(Error::into_commit_outcome)
    }

    pub(crate) async fn job_activity(self, queue: &str) -> Result<Activity> {
        Activity::from_rows(&self.rows(&backlog::sample_activity(&requoted(queue)?)).await?)
    }

    /// Counts the messages of a queue up to the position `last`.
    pub(crate) async fn backlog(self, queue: &str, containing: Option<&str>, last: i64) -> Result<Backlog> {
        let row = self.only_row(&backlog::count(&requoted(queue)?, containing, last)).await?;
        Ok(Backlog { messages: row.get("messages")?, matches: row.get("matches")?, last: row.get("last")? })
    }

    /// Turns the next messages up to the position `last` into jobs, and returns how many. It returns 0 if none is left,
    /// if the next ones stay locked, or if the queue is not a paused job queue.
    pub(crate) async fn move_backlog(self, queue: &str, last: i64) -> Result<u64> {
        let queue = requoted(queue)?;
        for _ in 0..LOCKED_TRIES {
            let rows = self.rows(&backlog::groups(&queue, last)).await?;
            let groups =
                rows.iter().map(|row| row.get("conversation_group_id")).collect::<Result<Vec<Uuid>>>()?;
            if groups.is_empty() {
                break;
            }
            let row = self.only_row(&backlog::move_groups(&queue, &groups)).await;
            match row.map_err(Error::into_commit_outcome)?.get::<u64>("moved")? {
                0 => tokio::time::sleep(WHILE_LOCKED).await,
                moved => return Ok(moved),
            }
        }
        Ok(0)
    }
}

/// A name from a table becomes part of a statement, so it is parsed and quoted again.
fn requoted(queue: &str) -> Result<String> {
    Ok(QueueName::new(queue)?.quoted())
}
