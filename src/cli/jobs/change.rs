//! Runs or cancels jobs in batches, and says what became of them.

use std::collections::BTreeSet;

use super::ChangeReport;
use crate::admin::Place;
use crate::admin::jobs::{JOB_BATCH, JobChange, JobId, JobOutcome, JobTable};
use crate::admin::repairs::RowChange;
use crate::admin::search::FoundMessage;
use crate::cli::exit::CliError;
use crate::client::{Broker, counted};

/// One change to any number of jobs.
pub(in crate::cli) struct Changing<'a> {
    broker: &'a Broker,
    change: JobChange,
    outcomes: Vec<(JobId, JobOutcome)>,
    /// How many delayed messages were cancelled.
    delayed: usize,
}

impl<'a> Changing<'a> {
    pub(in crate::cli) fn new(broker: &'a Broker, change: JobChange) -> Self {
        Self { broker, change, outcomes: Vec::new(), delayed: 0 }
    }

    /// Changes these jobs. An error says how many were changed before it.
    pub(in crate::cli) async fn apply(&mut self, ids: &[i64]) -> Result<(), CliError> {
        for batch in ids.chunks(JOB_BATCH as usize) {
            let outcomes = self
                .broker
                .admin()
                .change_jobs(batch, self.change)
                .await
                .map_err(|error| self.stopped(error))?;
            self.outcomes
                .extend(batch.iter().map(|&number| JobId { place: Place::Jobs, number }).zip(outcomes));
        }
        Ok(())
    }

    /// Like `apply`, for the rows of any table.
    pub(super) async fn apply_in(&mut self, table: JobTable, mut ids: &[i64]) -> Result<(), CliError> {
        let change = match table {
            JobTable::Jobs => return self.apply(ids).await,
            JobTable::Requeued => RowChange::OfRequeued(self.change),
            JobTable::Retries | JobTable::Finished => RowChange::OfRetry(self.change),
        };
        let admin = self.broker.admin();
        let job_id = |number| JobId { place: table.place(), number };

        while !ids.is_empty() {
            let outcomes = admin.change_next_rows(ids, change).await.map_err(|error| self.stopped(error))?;
            let mut unchanged = Vec::new();
            for (&number, &is_changed) in ids.iter().zip(&outcomes) {
                if is_changed {
                    self.outcomes.push((job_id(number), JobOutcome::Changed));
                } else {
                    unchanged.push(number);
                }
            }
            ids = &ids[outcomes.len()..];

            let reasons =
                admin.why_unchanged(table, &unchanged).await.map_err(|error| self.stopped(error))?;
            self.outcomes.extend(unchanged.into_iter().map(job_id).zip(reasons));
        }
        Ok(())
    }

    /// Requeues the dead letter of a job. Returns false if that letter is gone or already requeued.
    pub(super) async fn requeue(&mut self, id: &JobId, letter: i64) -> Result<bool, CliError> {
        let outcomes = self.broker.admin().change_next_rows(&[letter], RowChange::RequeueOnce).await;
        let is_requeued = outcomes.map_err(|error| self.stopped(error))? == [true];
        if is_requeued {
            self.outcomes.push((id.clone(), JobOutcome::Changed));
        }
        Ok(is_requeued)
    }

    /// Returns how many of these messages it has cancelled.
    pub(super) async fn cancel_delayed(
        &mut self,
        queue: &str,
        messages: &[FoundMessage],
    ) -> Result<usize, CliError> {
        let before = self.delayed;
        for batch in messages.chunks(JOB_BATCH as usize) {
            let cancelled = self.broker.admin().cancel_delayed(queue, batch).await;
            self.delayed += cancelled.map_err(|error| self.stopped(error))?;
        }
        Ok(self.delayed - before)
    }

    pub(super) fn stopped(&self, error: impl Into<CliError>) -> CliError {
        match self.changed() {
            0 => error.into(),
            _ => error.into().after(format_args!("{}, then stopped", self.summary())),
        }
    }

    /// The jobs that had this outcome.
    pub(in crate::cli) fn ids(&self, outcome: JobOutcome) -> impl Iterator<Item = &JobId> {
        self.outcomes.iter().filter(move |(_, each)| *each == outcome).map(|(id, _)| id)
    }

    pub(in crate::cli) fn changed(&self) -> usize {
        self.ids(JobOutcome::Changed).count() + self.ids(JobOutcome::Stopped).count() + self.delayed
    }

    fn summary(&self) -> String {
        describe(self.change, &counted(self.changed(), "job"))
    }

    /// Ends the change. `queues` are those of its jobs.
    pub(in crate::cli) async fn finish(&self, queues: &BTreeSet<String>) -> Result<ChangeReport, CliError> {
        let mut report = ChangeReport::of(self.summary() + ".");
        for (outcome, text) in [
            (JobOutcome::Stopped, STOPPED),
            (JobOutcome::Running, "Skipped because already running: #."),
            (JobOutcome::SystemMessage, "Skipped because only user messages can be cancelled: #."),
        ] {
            let count = self.ids(outcome).count();
            report.notes.extend((count > 0).then(|| text.replace('#', &counted(count, "job"))));
        }
        if self.delayed > 0 {
            report.notes.push(format!("That includes {}.", counted(self.delayed, "delayed job")));
        }

        let locked = self.ids(JobOutcome::Locked).count();
        report.failures.extend((locked > 0).then(|| {
            CliError::failed(format!("another session has locked {}; try again", counted(locked, "job")))
        }));

        if self.changed() == 0 {
            return Ok(report);
        }

        if self.change == JobChange::Run {
            let all = self.broker.admin().job_queues().await.map_err(|error| self.stopped(error))?;
            let paused = all.iter().filter(|it| it.paused_seconds.is_some() && queues.contains(&it.queue));
            report.notes.extend(
                paused.map(|it| format!("{} is paused, so its jobs start when it is resumed.", it.queue)),
            );
            return Ok(report);
        }

        // A database with only retries has no table of jobs.
        if self.outcomes.iter().all(|(id, _)| id.place != Place::Jobs) {
            return Ok(report);
        }
        for queue in queues {
            self.broker
                .admin()
                .release_conversation_ends(queue)
                .await
                .map_err(|error| self.stopped(error))?;
        }
        Ok(report)
    }
}

const STOPPED: &str = "Of these, # had been running and may have finished. A handler that is still running is stopped \
                       within ten seconds, but an HTTP endpoint may finish the job.";

/// Turns "3 jobs" into "Cancelled 3 jobs".
pub(in crate::cli) fn describe(change: JobChange, jobs: &str) -> String {
    match change {
        JobChange::Run => format!("Made {jobs} due now"),
        JobChange::Cancel => format!("Cancelled {jobs}"),
        JobChange::DeadLetter => format!("Moved {jobs} to the dead letters"),
    }
}
