//! Cancels the jobs that have not reached their queue: delayed messages and reminders.

use std::time::Duration;

use super::ChangeReport;
use super::backlog::is_for_jobs;
use super::change::Changing;
use crate::admin::Place;
use crate::admin::jobs::JobId;
use crate::admin::jobs::incoming::IncomingAccess;
use crate::admin::search::FoundMessage;
use crate::cli::exit::CliError;
use crate::cli::find;
use crate::cli::selector::LISTED;
use crate::client::inspect::snapshot::Jobs;
use crate::client::{Broker, CREATE_TABLES, Error, counted};
use crate::printable::shell_command;

/// A message that was just sent is pending or locked for a moment. This is how often that is checked again, and after
/// what pause.
const TRIES: u32 = 10;
const PAUSE: Duration = Duration::from_millis(300);
/// How much of each body a dry run reads.
const PREVIEW_BYTES: i32 = 4_096;

/// The matching messages that are on their way to one queue.
pub(super) struct Incoming<'a> {
    pub(super) broker: &'a Broker,
    pub(super) jobs: &'a Jobs,
    pub(super) containing: Option<&'a str>,
}

#[derive(Default)]
struct Matches {
    delayed: Vec<FoundMessage>,
    /// The names of the schedules.
    recurring: Vec<String>,
    pending: usize,
}

impl Incoming<'_> {
    /// Cancels the delayed ones, and waits for the pending ones to arrive.
    pub(super) async fn cancel(
        &self,
        changing: &mut Changing<'_>,
        report: &mut ChangeReport,
    ) -> Result<(), CliError> {
        if !self.can_list(report).await? {
            return Ok(());
        }

        let queue = &self.jobs.queue;
        let mut matches = self.read(report).await?;
        for round in 0..TRIES {
            if matches.delayed.is_empty() && matches.pending == 0 || !is_for_jobs(self.jobs) {
                break;
            } else if round > 0 {
                tokio::time::sleep(PAUSE).await;
            }
            changing.cancel_delayed(queue, &matches.delayed).await?;
            // A message that became due meanwhile is now pending, or in the queue.
            matches = self.read(report).await?;
        }

        if !matches.delayed.is_empty() {
            let advice = "another session has locked them or is adding more, so try again";
            report.failures.push(self.left(matches.delayed.len(), "delayed message", advice));
        }
        self.report_kept(&matches, report);
        Ok(())
    }

    /// Cancels those with these ids, and returns the ids that it has cancelled.
    pub(super) async fn cancel_by_id(
        &self,
        ids: &[JobId],
        changing: &mut Changing<'_>,
        report: &mut ChangeReport,
    ) -> Result<Vec<JobId>, CliError> {
        let mut cancelled = Vec::new();
        if self.can_list(report).await? {
            for message in self.read(report).await?.delayed {
                if let Some(id) = message.job_id().filter(|id| ids.contains(id))
                    && changing.cancel_delayed(&self.jobs.queue, &[message]).await? > 0
                {
                    cancelled.push(id);
                }
            }
        }
        Ok(cancelled)
    }

    /// Prints the first ones that `cancel` would cancel.
    pub(super) async fn preview(&self, report: &mut ChangeReport) -> Result<(), CliError> {
        if !self.can_list(report).await? {
            return Ok(());
        }
        let queue = &self.jobs.queue;
        let matches = self.read(report).await?;
        if !matches.delayed.is_empty() {
            let mut first =
                self.broker.admin().incoming(queue, self.containing, LISTED, PREVIEW_BYTES).await?;
            first.retain(|message| message.cancel_key.is_some());
            find::print(&first, false, "")?;
            report
                .notes
                .push(format!("would cancel {} for {queue}", counted(matches.delayed.len(), "delayed job")));
        }
        self.report_kept(&matches, report);
        Ok(())
    }

    /// Counts them and the matches in the queue, without recurring schedules.
    pub(super) async fn count_with_backlog(&self, report: &mut ChangeReport) -> Result<u64, CliError> {
        let admin = self.broker.admin();
        let queue = &self.jobs.queue;
        let mut count = 0;
        if self.can_list(report).await? {
            let messages = admin.incoming(queue, self.containing, u32::MAX, 0).await?;
            let sent_once =
                messages.iter().filter(|it| it.cancel_key.is_some() || it.source != Place::Schedules);
            count = sent_once.count() as u64;
        }
        Ok(count + admin.backlog(queue, self.containing, i64::MAX).await?.matches)
    }

    /// Whether the procedure can be used. If not, the report gets a failure unless nothing matches.
    async fn can_list(&self, report: &mut ChangeReport) -> Result<bool, Error> {
        let admin = self.broker.admin();
        let queue = &self.jobs.queue;
        let procedure =
            format!("ssbroker.incoming_jobs (by `ssbroker setup upgrade --yes`, or else {CREATE_TABLES})");
        match admin.incoming_access().await? {
            IncomingAccess::Full => return Ok(true),
            IncomingAccess::Count => {
                if let count @ 1.. = admin.count_incoming(queue, self.containing).await? {
                    let count = usize::try_from(count).unwrap_or(usize::MAX);
                    let advice = format!("add {procedure}, and repeat the command");
                    report.failures.push(self.left(count, "delayed or pending message", &advice));
                }
            }
            IncomingAccess::Nothing => report.failures.push(CliError::failed(format!(
                "did not check the delayed and pending messages for {queue}; that needs db_owner, or the role \
                 ssbroker_consumer and {procedure}"
            ))),
        }
        Ok(false)
    }

    /// The delayed messages of a queue that is not for jobs are reported, and left out.
    async fn read(&self, report: &mut ChangeReport) -> Result<Matches, Error> {
        let mut matches = Matches::default();
        for message in self.broker.admin().incoming(&self.jobs.queue, self.containing, u32::MAX, 0).await? {
            if message.cancel_key.is_some() {
                matches.delayed.push(message);
            } else if message.source == Place::Schedules {
                matches.recurring.extend(message.name);
            } else {
                matches.pending += 1;
            }
        }
        if !is_for_jobs(self.jobs) && !matches.delayed.is_empty() {
            let advice = "it is not known as a job queue, so use `ssbroker schedule remove NAME`";
            report.failures.push(self.left(matches.delayed.len(), "delayed message", advice));
            matches.delayed.clear();
        }
        Ok(matches)
    }

    fn report_kept(&self, matches: &Matches, report: &mut ChangeReport) {
        for name in &matches.recurring {
            report.notes.push(format!(
                "The recurring schedule \"{name}\" matches and is kept, so it will send further jobs to {}. Its sender \
                 can stop it with `{}`.",
                self.jobs.queue,
                shell_command("schedule pause", &[name], "")
            ));
        }
        if matches.pending > 0 {
            let advice = "repeat the command when `ssbroker outbox` shows that they have arrived";
            report.failures.push(self.left(matches.pending, "pending message", advice));
        }
    }

    fn left(&self, count: usize, kind: &str, advice: &str) -> CliError {
        CliError::failed(format!("cannot cancel {} for {}; {advice}", counted(count, kind), self.jobs.queue))
    }
}
