//! The queries that find the rows of ssbroker's tables whose queue was renamed or dropped.

use super::LATE_REPLY;
use super::template::template;

/// The most dead letters that are checked, and the most finished jobs of a queue that are counted.
pub(crate) const CHECKED_ROWS: i64 = 10_000;

/// The names of the queues that the login sees, as the tables store them.
const QUEUES: &str = "SELECT (QUOTENAME(s.name) + N'.' + QUOTENAME(q.name)) COLLATE DATABASE_DEFAULT FROM \
     sys.service_queues AS q WITH (NOLOCK) JOIN sys.schemas AS s WITH (NOLOCK) ON s.schema_id = q.schema_id";

/// One result set for each of the tables for which `has_rows` holds and that the login may read. Its columns are the
/// fields of the snapshot's part `stranded`. Cancelled jobs and late replies raise no warning, so they are left out.
pub(crate) fn rows(has_rows: impl Fn(&str) -> bool) -> String {
    let waiting = |table| {
        format!("SELECT queue_name, service_name, 1 AS is_waiting FROM [ssbroker].[{table}] WITH (NOLOCK)")
    };
    let letters = format!(
        "SELECT TOP ({CHECKED_ROWS}) queue_name, service_name, CASE cause WHEN N'requeued' THEN 1 ELSE 0 END AS \
         is_waiting FROM [ssbroker].[dead_letters] WITH (NOLOCK) WHERE cause <> N'cancelled' AND (cause <> N'expired' \
         OR reason <> N'{LATE_REPLY}')"
    );
    let tables =
        [("work_items", waiting("work_items")), ("retries", waiting("retries")), ("dead_letters", letters)];
    let messages = tables.iter().filter(|(table, _)| has_rows(table)).map(|(table, rows)| {
        template!("sql/stranded_messages.sql").fill(&[("table", table), ("rows", rows), ("queues", QUEUES)])
    });
    let history = has_rows("job_queues").then(|| {
        template!("sql/stranded_history.sql")
            .fill(&[("queues", QUEUES), ("limit", &CHECKED_ROWS.to_string())])
    });
    messages.chain(history).collect::<Vec<_>>().join(" ")
}
