//! Counts the messages that have moved from their queue to a table: jobs, retries and requeued dead letters.

use super::observation::{Total, rows_in};
use crate::admin::jobs::JobTable;
use crate::admin::repairs::RetryCount;
use crate::cli::terminal;
use crate::client::inspect::Snapshot;
use crate::client::inspect::snapshot::Jobs;
use crate::client::{Broker, Error};

/// No index finds requeued dead letters, and letters are only marked as requeued while there is no retry table.
/// So if the retry table exists, a dead-letter table with more rows than this is not searched.
const SEARCHED_LETTERS: i64 = 10_000;

/// Where a message waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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

    pub(super) fn of(table: JobTable) -> Self {
        match table {
            JobTable::Retries => Self::Retries,
            JobTable::Requeued => Self::Requeued,
            JobTable::Jobs | JobTable::Finished => Self::Jobs,
        }
    }

    pub(super) fn may_have_rows(self, snapshot: &Snapshot) -> bool {
        let retries = rows_in(snapshot, "retries");
        let letters = rows_in(snapshot, "dead_letters").unwrap_or(0);
        match self {
            Self::Retries => retries.is_some_and(|rows| rows > 0),
            Self::Requeued => letters > 0 && (retries.is_none() || letters <= SEARCHED_LETTERS),
            Self::Jobs => rows_in(snapshot, "work_items").is_some_and(|rows| rows > 0),
        }
    }
}

/// How many messages wait for each queue.
#[derive(Clone, Debug, Default)]
pub(super) struct Counts {
    pub(super) retries: Vec<RetryCount>,
    pub(super) requeued: Vec<RetryCount>,
    /// The jobs that have failed.
    pub(super) jobs: Vec<RetryCount>,
    /// The dead letters that are neither requeued nor cancelled. `None` if the snapshot has not read their table.
    pub(super) failed_letters: Option<Total>,
    /// The tables that could not be counted, each with the server's error.
    pub(super) unread: Vec<(Source, String)>,
}

/// Counts the waiting messages. A table that this login cannot read is recorded in `unread` and is not an error.
pub(super) async fn count(broker: &Broker, snapshot: &Snapshot) -> Result<Counts, Error> {
    let failed_letters = failed_letters(snapshot);
    let mut counts = Counts { jobs: failed_jobs(snapshot), failed_letters, ..Counts::default() };
    for source in Source::ALL.into_iter().filter(|source| source.may_have_rows(snapshot)) {
        let counted = match source {
            Source::Retries => broker.admin().count_retries().await.map(|found| counts.retries = found),
            Source::Requeued => broker.admin().count_requeued().await.map(|found| counts.requeued = found),
            Source::Jobs => Ok(()),
        };
        match counted {
            Err(error) if !error.is_unreachable() => counts.unread.push((source, terminal::chain(&error))),
            other => other?,
        }
    }
    Ok(counts)
}

fn failed_letters(snapshot: &Snapshot) -> Option<Total> {
    let (count, is_complete) = snapshot.dead_letter_total();
    let is_read = snapshot.counts_dead_letters && snapshot.unread.iter().all(|it| it.part != "dead_letters");
    is_read.then_some(Total { count, is_complete })
}

/// A login that may only count the jobs gets those that wait for a retry, without their error.
fn failed_jobs(snapshot: &Snapshot) -> Vec<RetryCount> {
    let count = |jobs: &Jobs| {
        let failures =
            snapshot.job_failures.iter().find(|it| it.queue.to_lowercase() == jobs.queue.to_lowercase());
        let (count, reason) =
            failures.map_or((jobs.waiting, String::new()), |it| (it.count, it.reason.clone()));
        (count > 0).then(|| RetryCount { queue: jobs.queue.clone(), count, reason })
    };
    snapshot.jobs.iter().filter_map(count).collect()
}
