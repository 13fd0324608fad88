//! The names under which the library's tables hold the rows of a queue.
//!
//! A worker stores the catalog's name of its queue. A program with its own receive loop may have stored the name as it
//! was typed, and a dropped queue has no name in the catalog. So the typed name always counts too.

use super::queue::find_in_catalog;
use crate::client::connect::Session;
use crate::client::error::Result;
use crate::client::statements::later;
use crate::client::values::{JobNames, QueueName};

/// The quoted names to select the rows of this table by. Under a collation that ignores case, two of them can select the
/// same row.
pub(crate) async fn of_queue(
    session: &mut Session,
    table: &'static str,
    queue: &QueueName,
) -> Result<Vec<String>> {
    let typed = queue.quoted();
    let mut found = find_in_catalog(session, &typed).await?;
    // A name such as `mail` stands for the queue of `job_queue("mail")`, unless a dropped queue `mail` has left rows.
    if found.is_none()
        && queue.schema().is_none()
        && JobNames::is_valid(queue.name())
        && let Ok(of_jobs) = QueueName::in_schema(JobNames::SCHEMA, JobNames::of(queue.name()).queue)
        && let Some(of_jobs) = find_in_catalog(session, &of_jobs.quoted()).await?
        && session.execute(&later::has_rows_of(table, &typed)).await?.first_row().is_none()
    {
        found = Some(of_jobs);
    }

    let mut names: Vec<String> = found.iter().map(QueueName::quoted).chain([typed]).collect();
    names.dedup();
    Ok(names)
}

/// Like [`of_queue`], for statements in which NULL selects all queues.
pub(crate) async fn filters(
    session: &mut Session,
    table: &'static str,
    queue: Option<&QueueName>,
) -> Result<Vec<Option<String>>> {
    let Some(queue) = queue else { return Ok(vec![None]) };
    Ok(of_queue(session, table, queue).await?.into_iter().map(Some).collect())
}

/// Makes one page of the rows that were listed under each name.
pub(crate) fn merge_pages<T>(mut rows: Vec<T>, id: fn(&T) -> i64, limit: u32) -> Vec<T> {
    rows.sort_by_key(id);
    rows.dedup_by_key(|row| id(row));
    rows.truncate(limit as usize);
    rows
}
