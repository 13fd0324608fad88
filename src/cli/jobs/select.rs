//! `jobs run` and `jobs cancel`: select the jobs by their ids or by a filter, and change them.

use std::collections::BTreeSet;

use super::change::Changing;
use super::{FilterArguments, Report, backlog, list};
use crate::admin::jobs::{BodyPart, JOB_BATCH, JobChange, JobFilter, JobOutcome, JobState, JobTable};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::server::ServerArguments;
use crate::cli::{progress, terminal};
use crate::client::{Broker, counted};

/// How many jobs a dry run lists.
const LISTED: u32 = 100;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Arguments {
    /// Ids, as `jobs list` shows them
    #[arg(
        value_name = "ID",
        required_unless_present_any = ["all", "containing", "error"],
        conflicts_with_all = ["all", "containing", "error"]
    )]
    ids: Vec<i64>,
    /// Select all jobs, or all of --queue
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    filter: FilterArguments,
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
    let broker = arguments.server.connect(environment).await?;
    let table = broker.admin().job_table().await?;
    let mut filter = arguments.filter.resolve(&broker).await?;
    if !arguments.ids.is_empty() {
        return by_ids(&broker, (table, &filter), &arguments.ids, change).await?.print();
    }
    let unreached = match change {
        JobChange::Run => {
            filter.state = Some(JobState::Waiting);
            Report::default()
        }
        _ => backlog::gather(&broker, &filter, !arguments.yes).await?,
    };
    if !arguments.yes {
        return dry_run(&broker, (table, &filter), change, &unreached).await;
    }
    let mut report = by_filter(&broker, (table, &filter), change).await?;
    report.notes.extend(unreached.notes);
    report.failures.extend(unreached.failures);
    report.print()
}

/// Changes the named jobs. One that is missing is a failure, and does not stop the others.
async fn by_ids(
    broker: &Broker,
    (table, filter): (JobTable, &JobFilter),
    ids: &[i64],
    change: JobChange,
) -> Result<Report, CliError> {
    let (mut found, mut missing, mut queues) = (Vec::new(), Vec::new(), BTreeSet::new());
    for id in ids.iter().copied().collect::<BTreeSet<i64>>() {
        let filter = JobFilter { id: Some(id), ..filter.clone() };
        match broker.admin().list_jobs((table, &filter), None, 1, BodyPart::Nothing).await?.pop() {
            Some(job) => {
                found.push(id);
                queues.insert(job.queue);
            }
            None => missing.push(id),
        }
    }
    let mut changing = Changing::new(broker, change);
    changing.apply(&found).await?;
    let mut report = changing.finish(&queues).await?;
    let place = filter.queue.as_ref().map(|queue| format!(" in {queue}")).unwrap_or_default();
    let missing = missing.into_iter().chain(changing.ids(JobOutcome::Gone));
    report.failures.extend(missing.map(|id| {
        CliError::not_well(format!(
            "there is no job {id}{place}; it may have finished or become a dead letter"
        ))
    }));
    let spared = changing.ids(JobOutcome::SystemMessage);
    report.failures.extend(spared.map(|id| CliError::not_well(format!("job {id} is not a user message"))));
    Ok(report)
}

async fn by_filter(
    broker: &Broker,
    selection: (JobTable, &JobFilter),
    change: JobChange,
) -> Result<Report, CliError> {
    let (mut changing, mut queues, mut after) = (Changing::new(broker, change), BTreeSet::new(), None);
    let bar = progress::counter("jobs");
    loop {
        let jobs = broker.admin().list_jobs(selection, after, JOB_BATCH, BodyPart::Nothing).await;
        let jobs = jobs.map_err(|error| changing.stopped(error))?;
        let ids: Vec<i64> = jobs.iter().map(|job| job.id).collect();
        queues.extend(jobs.into_iter().map(|job| job.queue));
        changing.apply(&ids).await?;
        bar.inc(ids.len() as u64);
        if ids.len() < JOB_BATCH as usize {
            break;
        }
        after = ids.last().copied();
    }
    bar.finish_and_clear();
    let mut report = changing.finish(&queues).await?;
    let gone = changing.ids(JobOutcome::Gone).count();
    report
        .notes
        .extend((gone > 0).then(|| format!("Finished or removed meanwhile: {}.", counted(gone, "job"))));
    Ok(report)
}

async fn dry_run(
    broker: &Broker,
    selection: (JobTable, &JobFilter),
    change: JobChange,
    unreached: &Report,
) -> Result<ExitStatus, CliError> {
    let jobs = broker.admin().list_jobs(selection, None, LISTED, BodyPart::Start).await?;
    let count: u64 =
        broker.admin().group_jobs(selection, false, u32::MAX).await?.iter().map(|it| it.count).sum();
    list::print(&jobs, false, "no job that has left its queue matches")?;
    unreached.notes.iter().for_each(terminal::remark);
    unreached.failures.iter().for_each(|failure| terminal::remark(terminal::chain(failure)));
    let verb = if change == JobChange::Run { "run" } else { "cancel" };
    let listed =
        if count > u64::from(LISTED) { format!(", of which {LISTED} are listed") } else { String::new() };
    terminal::remark(format_args!(
        "would {verb} {} of the table{listed}; add --yes to confirm",
        counted(count, "job")
    ));
    Ok(ExitStatus::Done)
}
