//! Reads, searches and groups the jobs, the retries and the requeued dead letters as one list.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use super::observation::rows_in;
use super::reasons;
use super::visit::{Fields, Visit};
use super::waiting::Source;
use crate::admin::jobs::{BodyPart, JOB_BATCH, Job, JobState, JobTable};
use crate::admin::{Selector, parse_searched};
use crate::cli::exit::CliError;
use crate::client::statements::failures::CANCELLED;
use crate::client::{Broker, Error, ErrorKind, QueueName};

/// How many different errors of one table are grouped.
const MAX_ERRORS: u32 = 20_000;

/// The rows that a list shows or an action changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Selection {
    pub(super) filter: Selector,
    /// The pattern of the last error.
    pub(super) pattern: Option<String>,
    pub(super) only: Option<Only>,
}

/// The rows that one of the overview's totals counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Only {
    Jobs,
    /// The messages and jobs that have failed and get another attempt.
    Retries,
}

impl Only {
    pub(super) const FIELD: &'static str = "only";

    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Jobs => "jobs",
            Self::Retries => "retries",
        }
    }

    fn from_word(word: &str) -> Result<Self, CliError> {
        let found = [Self::Jobs, Self::Retries].into_iter().find(|only| only.word() == word);
        found.ok_or_else(|| CliError::usage("the list can show only jobs or only retries"))
    }

    fn includes(self, table: JobTable, error: Option<&str>) -> bool {
        let is_job = Source::of(table) == Source::Jobs;
        match self {
            Self::Jobs => is_job,
            Self::Retries => error.map_or(!is_job, is_failure),
        }
    }
}

/// Whether a stored reason is that of a failure.
fn is_failure(reason: &str) -> bool {
    !reason.starts_with(CANCELLED)
}

impl Selection {
    /// An invalid field is an error, so that it never selects more than was meant.
    pub(super) fn from_fields(fields: &Fields) -> Result<Self, CliError> {
        let state =
            |word: &str| JobState::from_word(word).ok_or_else(|| CliError::usage("there is no such state"));
        Ok(Self::without_state(fields)?.in_state(fields.get("state").map(state).transpose()?))
    }

    /// Like `from_fields`, but it ignores the field `state`.
    pub(super) fn without_state(fields: &Fields) -> Result<Self, CliError> {
        let search = Some(fields.text("q").trim()).filter(|text| !text.is_empty());
        let filter = Selector {
            queue: fields.get("queue").map(QueueName::new).transpose()?.map(|queue| queue.quoted()),
            either: search.map(parse_searched).transpose().map_err(CliError::usage)?,
            ..Selector::default()
        };
        let only = fields.get(Only::FIELD).map(Only::from_word).transpose()?;
        Ok(Self { filter, pattern: fields.get("reason").map(str::to_owned), only })
    }

    pub(super) fn to_fields(&self) -> Vec<(&'static str, String)> {
        let Self { filter: Selector { queue, state, either, .. }, pattern, only } = self.clone();
        let state = state.map(|state| state.word().to_owned());
        let only = only.map(|only| only.word().to_owned());
        let fields =
            [("queue", queue), ("state", state), ("reason", pattern), ("q", either), (Only::FIELD, only)];
        fields.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }

    pub(super) fn in_state(&self, state: Option<JobState>) -> Self {
        Self { filter: Selector { state, ..self.filter.clone() }, ..self.clone() }
    }

    /// Whether it has a condition that the server does not check.
    pub(super) fn depends_on_error(&self) -> bool {
        self.pattern.is_some() || self.only == Some(Only::Retries)
    }

    fn includes(&self, table: JobTable, error: Option<&str>) -> bool {
        let has_pattern = self.pattern.is_none() || self.pattern == error.map(pattern_of);
        has_pattern && self.only.is_none_or(|only| only.includes(table, error))
    }
}

/// The fields of a page's search, without its queue. Every action leads back to them, because "Cancel all" would
/// otherwise cover the jobs that the operator has filtered out.
pub(super) fn search_fields(query: &Fields) -> Vec<(&'static str, String)> {
    let given = |name: &'static str| Some((name, query.get(name)?.to_owned()));
    ["state", "reason", "q", Only::FIELD].into_iter().filter_map(given).collect()
}

/// The fields of a page's search, with its queue.
pub(super) fn list_fields(query: &Fields) -> Vec<(&'static str, String)> {
    let queue = query.get("queue").map(|queue| ("queue", queue.to_owned()));
    queue.into_iter().chain(search_fields(query)).collect()
}

pub(super) fn pattern_of(error: &str) -> String {
    reasons::pattern(&reasons::summary(error))
}

/// One row of the list, written as `jobs-12`.
#[derive(Clone, Copy, Debug)]
pub(super) struct RowKey(pub(super) Source, pub(super) i64);

impl RowKey {
    pub(super) fn of(job: &Job) -> Self {
        Self(Source::of(job.table), job.id)
    }
}

impl fmt::Display for RowKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.0.field(), self.1)
    }
}

impl FromStr for RowKey {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (field, id) = text.split_once('-').ok_or(())?;
        let source = Source::ALL.into_iter().find(|source| source.field() == field);
        source.zip(id.parse().ok()).map(|(source, id)| Self(source, id)).ok_or(())
    }
}

/// The tables with unfinished rows, in the order of the list.
pub(super) async fn tables(visit: &Visit) -> Result<Vec<JobTable>, Error> {
    let snapshot = &visit.seen().snapshot;
    let mut tables = Vec::new();
    for (source, table) in [(Source::Retries, JobTable::Retries), (Source::Requeued, JobTable::Requeued)] {
        tables.extend(source.may_have_rows(snapshot).then_some(table));
    }
    // A login that sees no table of jobs may only lack the permission, which the error then names.
    if rows_in(snapshot, "work_items").is_some() || !snapshot.server.sees_definitions {
        match visit.broker().admin().job_table().await {
            Ok(table) => tables.push(table),
            Err(error) if error.kind() == ErrorKind::ObjectMissing => {}
            Err(error) if error.kind() == ErrorKind::PermissionDenied && !tables.is_empty() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(tables)
}

/// The first `limit` selected rows after a row, and whether there are more.
pub(super) async fn rows(
    broker: &Broker,
    tables: &[JobTable],
    selection: &Selection,
    start: Option<RowKey>,
    limit: usize,
    body: BodyPart,
) -> Result<(Vec<Job>, bool), Error> {
    let mut found = Vec::new();
    for &table in tables.iter().filter(|table| start.is_none_or(|start| Source::of(**table) >= start.0)) {
        let mut after = start.filter(|start| start.0 == Source::of(table)).map(|start| start.1);
        while found.len() <= limit {
            let missing = u32::try_from(limit + 1 - found.len()).unwrap_or(JOB_BATCH);
            let size = if selection.depends_on_error() { JOB_BATCH } else { missing.min(JOB_BATCH) };
            let page = broker.admin().list_jobs(table, &selection.filter, after, size, body).await?;
            let is_last = page.len() < size as usize;
            after = page.last().map(|job| job.id);
            found.extend(page.into_iter().filter(|job| selection.includes(table, job.error.as_deref())));
            if is_last {
                break;
            }
        }
    }

    let has_more = found.len() > limit;
    found.truncate(limit);
    Ok((found, has_more))
}

/// The rows of one queue whose last errors have the same pattern.
pub(super) struct Cause {
    pub(super) queue: String,
    pub(super) pattern: String,
    pub(super) label: reasons::Label,
    pub(super) count: u64,
}

/// Groups queues, errors and their counts, the largest group first.
pub(super) fn causes<'a>(errors: impl Iterator<Item = (&'a str, &'a str, u64)>) -> Vec<Cause> {
    let mut counts: BTreeMap<(&str, String), (reasons::Label, u64)> = BTreeMap::new();
    for (queue, error, count) in errors {
        let (label, total) = counts.entry((queue, pattern_of(error))).or_default();
        label.add(&reasons::summary(error));
        *total += count;
    }
    let mut causes: Vec<Cause> = counts
        .into_iter()
        .map(|((queue, pattern), (label, count))| Cause { queue: queue.to_owned(), pattern, label, count })
        .collect();
    causes.sort_by_key(|cause| Reverse(cause.count));
    causes
}

pub(super) struct Summary {
    /// The selected rows in each state, whichever state is selected. The index is a `JobState`.
    counts: [u64; 4],
    pub(super) causes: Vec<Cause>,
    /// Whether the causes were counted in a sample only.
    pub(super) is_sample: bool,
}

impl Summary {
    /// The rows in one state, or in all.
    pub(super) fn count(&self, state: Option<JobState>) -> u64 {
        state.map_or_else(|| self.counts.iter().sum(), |state| self.counts[state as usize])
    }
}

pub(super) async fn summary(
    broker: &Broker,
    tables: &[JobTable],
    selection: &Selection,
) -> Result<Summary, Error> {
    let filter = selection.in_state(None).filter;
    // The page of the history shows no groups.
    let by_error = selection.filter.state != Some(JobState::Finished);

    let mut counts = [0; 4];
    let mut groups = Vec::new();
    let mut is_sample = false;
    for &table in tables {
        let mut found = broker.admin().group_jobs(table, &filter, by_error, MAX_ERRORS).await?;
        let is_cut = found.len() == MAX_ERRORS as usize;
        found.retain(|group| selection.includes(table, group.error.as_deref()));
        let totals = match is_cut && !selection.depends_on_error() && selection.includes(table, None) {
            true => Some(broker.admin().group_jobs(table, &filter, false, MAX_ERRORS).await?),
            false => None,
        };
        for group in totals.as_ref().unwrap_or(&found) {
            counts[group.state as usize] += group.count;
        }
        is_sample |= is_cut;
        groups.extend(found);
    }

    let shown = groups.iter().filter(|group| selection.filter.state.is_none_or(|state| state == group.state));
    let causes = causes(shown.filter_map(|it| Some((it.queue.as_str(), it.error.as_deref()?, it.count))));
    Ok(Summary { counts, causes, is_sample })
}
