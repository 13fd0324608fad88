//! `jobs run` and `jobs cancel`: select the jobs by their ids or by a filter, and change them.

use std::collections::BTreeSet;

use super::change::Changing;
use super::incoming::Incoming;
use super::{ChangeReport, backlog, dead, list, unlisted};
use crate::admin::jobs::{BodyPart, JOB_BATCH, JobChange, JobId, JobOutcome, JobState, JobTable};
use crate::admin::{Place, Selector};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::selector::{LISTED, SelectorArguments, ShortNames};
use crate::cli::server::ServerArguments;
use crate::cli::{progress, terminal};
use crate::client::inspect::snapshot::Jobs;
use crate::client::{Broker, Error, QueueName, counted};

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Arguments {
    /// Ids, as `jobs list` or `find` shows them
    #[arg(
        value_name = "ID",
        required_unless_present_any = ["all", "containing", "error"],
        conflicts_with_all = ["all", "containing", "error"]
    )]
    ids: Vec<JobId>,
    /// Select all jobs, or all of --queue
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    filter: SelectorArguments,
    /// Confirm --all, --containing or --error, which otherwise only list the jobs
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    server: ServerArguments,
}

pub(super) async fn run(
    arguments: &Arguments,
    change: JobChange,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    if change == JobChange::Run
        && let Some(id) = arguments.ids.iter().find(|id| id.is_delayed())
    {
        return Err(CliError::usage(format!(
            "{id} is a delayed message; use `ssbroker schedule run --id {id}`"
        )));
    }

    let broker = arguments.server.connect(environment).await?;
    let tables = broker.admin().unfinished_tables().await?;
    let names = if change == JobChange::Run { ShortNames::Accepted } else { ShortNames::Rejected };
    let mut command = Selected {
        broker: &broker,
        tables: tables.readable,
        selector: arguments.filter.resolve_for_jobs(&broker, names).await?,
        change,
        changing: Changing::new(&broker, change),
        queues: BTreeSet::new(),
        report: ChangeReport::default(),
    };

    if !arguments.ids.is_empty() {
        return command.by_ids(&arguments.ids, tables.denied).await?.print();
    }

    for error in tables.denied {
        command.note_unchecked("every table", Err(error.into()))?;
    }
    if change == JobChange::Run {
        command.report.notes.extend(unlisted::skipped_dead_jobs(&broker, &command.selector).await);
        command.selector.state = Some(JobState::Waiting);
    }

    if arguments.yes { command.by_filter().await?.print() } else { command.dry_run().await }
}

fn no_such_job(id: &JobId, queue: Option<&str>) -> CliError {
    let place = queue.map(|queue| format!(" in {queue}")).unwrap_or_default();
    let fate = if id.is_delayed() {
        "have been sent, be locked, or not be for a job queue"
    } else {
        "have finished or become a dead letter, which `ssbroker jobs show ID` reports"
    };
    CliError::failed(format!("there is no job {id}{place}; it may {fate}"))
}

/// Whether the messages that a filter matches are changed, or only counted.
#[derive(Clone, Copy)]
enum Pass {
    Change,
    Preview,
}

/// One run of the command.
struct Selected<'a> {
    broker: &'a Broker,
    tables: Vec<JobTable>,
    selector: Selector,
    change: JobChange,
    changing: Changing<'a>,
    /// The queues of the changed rows.
    queues: BTreeSet<String>,
    /// What was left or not checked.
    report: ChangeReport,
}

impl Selected<'_> {
    /// Changes the named jobs. One that is missing is a failure, and does not stop the others.
    async fn by_ids(mut self, ids: &[JobId], denied: Vec<Error>) -> Result<ChangeReport, CliError> {
        let mut found = Vec::new();
        if ids.iter().any(JobId::is_delayed) {
            for jobs in self.queues_to_check().await? {
                let incoming = Incoming { broker: self.broker, jobs: &jobs, containing: None };
                found.extend(incoming.cancel_by_id(ids, &mut self.changing, &mut self.report).await?);
            }
        }
        for table in self.tables.clone() {
            let selector =
                Selector { ids: Some(JobId::numbers_in(ids, &table.place())), ..self.selector.clone() };
            found.extend(self.change_rows(table, &selector).await?);
        }

        let mut missing: Vec<JobId> = Vec::new();
        for id in ids.iter().filter(|id| !found.contains(id)).chain(self.changing.ids(JobOutcome::Gone)) {
            if !missing.contains(id) {
                missing.push(id.clone());
            }
        }
        let has_jobs = self.tables.iter().any(|table| table.place() == Place::Jobs);
        for id in &missing {
            if self.change == JobChange::Run && id.place == Place::Jobs && has_jobs {
                self.run_dead(id).await?;
            } else {
                self.report.failures.push(no_such_job(id, self.selector.queue.as_deref()));
            }
        }

        let failures = &mut self.report.failures;
        if !failures.is_empty() {
            failures.extend(denied.into_iter().map(CliError::from));
        }
        let skipped = self.changing.ids(JobOutcome::SystemMessage);
        failures.extend(skipped.map(|id| CliError::failed(format!("job {id} is not a user message"))));
        self.finish().await
    }

    /// Requeues a job if it is dead, and otherwise reports why it cannot run.
    async fn run_dead(&mut self, id: &JobId) -> Result<(), CliError> {
        let letter = match dead::letter_to_run(self.broker, id, self.selector.queue.as_deref()).await {
            Ok(letter) => letter,
            Err(error) if error.status() == ExitStatus::Unreachable => {
                return Err(self.changing.stopped(error));
            }
            Err(error) => {
                self.report.failures.push(error);
                return Ok(());
            }
        };

        if self.changing.requeue(id, letter.id).await? {
            self.queues.insert(letter.queue);
            self.report.notes.push(format!(
                "Job {id} was dead, and is requeued under a new id. `ssbroker jobs show {id}` follows it."
            ));
        } else {
            let text = format!("another session has meanwhile requeued or deleted the dead job {id}");
            self.report.failures.push(CliError::failed(text));
        }
        Ok(())
    }

    /// Visits the places in the order in which a message passes them, so that none slips through by moving on.
    async fn by_filter(mut self) -> Result<ChangeReport, CliError> {
        self.visit_queues(Pass::Change).await?;
        for (table, selector) in self.parts().await? {
            self.change_rows(table, &selector).await?;
        }
        if let gone @ 1.. = self.changing.ids(JobOutcome::Gone).count() {
            self.report.notes.push(format!("Finished or removed meanwhile: {}.", counted(gone, "job")));
        }
        self.finish().await
    }

    async fn dry_run(mut self) -> Result<ExitStatus, CliError> {
        self.visit_queues(Pass::Preview).await?;

        let admin = self.broker.admin();
        let mut jobs = Vec::new();
        let mut count = 0;
        for (table, selector) in self.parts().await? {
            jobs.extend(admin.list_jobs(table, &selector, None, LISTED, BodyPart::Start).await?);
            count += admin
                .group_jobs(table, &selector, false, u32::MAX)
                .await?
                .iter()
                .map(|it| it.count)
                .sum::<u64>();
        }

        jobs.truncate(LISTED as usize);
        list::print(&jobs, false, "no job that has left its queue matches")?;
        for note in &self.report.notes {
            terminal::remark(note);
        }
        for failure in &self.report.failures {
            terminal::remark(terminal::chain(failure));
        }

        let verb = if self.change == JobChange::Run { "run" } else { "cancel" };
        let listed =
            if count > u64::from(LISTED) { format!(", of which {LISTED} are listed") } else { String::new() };
        terminal::remark(format_args!(
            "would {verb} {} of the table{listed}; add --yes to confirm",
            counted(count, "job")
        ));
        Ok(ExitStatus::Done)
    }

    /// Visits the messages that have not become jobs yet: first the delayed ones of each queue, and then its backlog.
    async fn visit_queues(&mut self, pass: Pass) -> Result<(), CliError> {
        let queues = self.queues_to_check().await?;
        let checked = self.check_other_queues(&queues).await;
        self.note_unchecked("the other queues", checked)?;

        let containing = self.selector.containing.clone();
        let containing = containing.as_deref();
        for jobs in queues {
            let incoming = Incoming { broker: self.broker, jobs: &jobs, containing };
            let delayed = match pass {
                Pass::Change => incoming.cancel(&mut self.changing, &mut self.report).await,
                Pass::Preview => incoming.preview(&mut self.report).await,
            };
            self.note_unchecked(&format!("the delayed messages for {}", jobs.queue), delayed)?;

            let queued = match pass {
                Pass::Change => backlog::reach(self.broker, &jobs, containing, &mut self.report).await,
                Pass::Preview => backlog::preview(self.broker, &jobs, containing, &mut self.report).await,
            };
            self.note_unchecked(&format!("the messages in {}", jobs.queue), queued.map_err(CliError::from))?;
        }
        Ok(())
    }

    /// Only a job that has been tried has an error, or waits for another attempt.
    fn selects_only_tried_jobs(&self) -> bool {
        self.change == JobChange::Run || self.selector.error.is_some()
    }

    /// Reports the matches for this login's other queues. A job queue looks like an ordered one until its first
    /// consumer has started, so they can be neither cancelled nor ignored.
    async fn check_other_queues(&mut self, known: &[Jobs]) -> Result<(), CliError> {
        if self.selects_only_tried_jobs() || self.selector.queue.is_some() {
            return Ok(());
        }

        let seen = self.broker.look_at(&["queues"]).await?;
        if seen.unread.iter().any(|it| it.part == "queues") {
            return Err(CliError::failed("cannot list them; name a queue with --queue"));
        }

        let containing = self.selector.containing.clone();
        for queue in &seen.queues {
            let jobs = Jobs { queue: queue.quoted(), ..Jobs::default() };
            let is_own = queue.can_receive && !queue.is_shipped && Some(queue) != seen.pump_queue();
            if is_own && known.iter().all(|it| it.queue != jobs.queue) {
                let incoming =
                    Incoming { broker: self.broker, jobs: &jobs, containing: containing.as_deref() };
                match incoming.count_with_backlog(&mut self.report).await {
                    Ok(0) => {}
                    Ok(count) => self.note_skipped(format!(
                        "skipping {} for {}, which is not known as a job queue; name the queue of your jobs with --queue",
                        counted(count, "matching message"),
                        jobs.queue
                    )),
                    Err(error) => self.note_unchecked(&format!("the messages for {}", jobs.queue), Err(error))?,
                }
            }
        }
        Ok(())
    }

    /// The queues whose backlog and delayed messages can match.
    async fn queues_to_check(&mut self) -> Result<Vec<Jobs>, Error> {
        if self.selects_only_tried_jobs() {
            return Ok(Vec::new());
        }
        let mut queues = self.queues_of_jobs().await?;
        if let Some(name) = &self.selector.queue {
            let known = queues.into_iter().find(|it| it.queue == *name);
            queues = vec![Jobs { queue: name.clone(), ..known.unwrap_or_default() }];
        } else if queues.is_empty() {
            let text = "no queue is known to have jobs; name one with --queue";
            self.report.failures.push(CliError::failed(text));
        }
        let mut existing = Vec::new();
        for jobs in queues {
            if !self.broker.admin().queue_access(&QueueName::new(&jobs.queue)?).await?.is_missing() {
                existing.push(jobs);
            }
        }
        Ok(existing)
    }

    async fn queues_of_jobs(&self) -> Result<Vec<Jobs>, Error> {
        Ok(self.broker.admin().job_queues().await?.into_iter().filter(backlog::is_for_jobs).collect())
    }

    /// The rows to change in each table. A filter does not cancel the retries of ordered messages.
    async fn parts(&mut self) -> Result<Vec<(JobTable, Selector)>, Error> {
        let of_jobs = self.queues_of_jobs().await?;
        let mut parts = Vec::new();
        let mut skipped = 0;

        for &table in &self.tables {
            if self.change == JobChange::Run || matches!(table, JobTable::Jobs) {
                parts.push((table, self.selector.clone()));
                continue;
            }
            for group in self.broker.admin().group_jobs(table, &self.selector, false, u32::MAX).await? {
                let part = (table, Selector { queue: Some(group.queue.clone()), ..self.selector.clone() });
                if of_jobs.iter().all(|jobs| jobs.queue != group.queue) {
                    skipped += group.count;
                } else if !parts.contains(&part) {
                    parts.push(part);
                }
            }
        }

        if skipped > 0 {
            let text = format!(
                "{} outside the job queues can be cancelled only by id; see `ssbroker jobs list`",
                counted(skipped, "retried or requeued message")
            );
            self.note_skipped(text);
        }
        Ok(parts)
    }

    /// Messages outside the job queues are a failure if the user has named their queue or text. `--all` alone matches
    /// every ordered message, and would never succeed.
    fn note_skipped(&mut self, text: String) {
        if self.selector.queue.is_some() || self.selector.containing.is_some() {
            self.report.failures.push(CliError::failed(text));
        } else {
            self.report.notes.push(text);
        }
    }

    /// Returns the rows that it has found.
    async fn change_rows(&mut self, table: JobTable, selector: &Selector) -> Result<Vec<JobId>, CliError> {
        let mut found: Vec<JobId> = Vec::new();
        let bar = progress::counter("jobs");
        loop {
            let after = found.last().map(|id| id.number);
            let jobs =
                self.broker.admin().list_jobs(table, selector, after, JOB_BATCH, BodyPart::Nothing).await;
            let jobs = jobs.map_err(|error| self.changing.stopped(error))?;
            let ids: Vec<i64> = jobs.iter().map(|job| job.id).collect();
            found.extend(jobs.iter().map(JobId::of));
            self.queues.extend(jobs.into_iter().map(|job| job.queue));
            self.changing.apply_in(table, &ids).await?;
            bar.inc(ids.len() as u64);
            if ids.len() < JOB_BATCH as usize {
                bar.finish_and_clear();
                return Ok(found);
            }
        }
    }

    /// An error in one place fails the command at its end. Only the loss of the server stops it.
    fn note_unchecked(&mut self, place: &str, outcome: Result<(), CliError>) -> Result<(), CliError> {
        match outcome {
            Err(error) if error.status() != ExitStatus::Unreachable => {
                let failure = error.after(format_args!("did not check {place}"));
                self.report.failures.push(failure.with_status(ExitStatus::NotWell));
                Ok(())
            }
            other => other,
        }
    }

    async fn finish(self) -> Result<ChangeReport, CliError> {
        let mut report = self.changing.finish(&self.queues).await?;
        report.notes.extend(self.report.notes);
        report.failures.extend(self.report.failures);
        Ok(report)
    }
}
