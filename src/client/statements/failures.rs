//! The queries that count failed messages and find their most common error.
//!
//! Each returns a row with `queue`, `count`, `reason` and `host` for every queue that has such messages.

use super::template::template;

/// The hints that leave out the rows which a consumer is handling.
const SKIPPING: &str = "ROWLOCK, READPAST, READCOMMITTEDLOCK";

/// How the reason of a cancelled job begins. A job that is requeued afterwards keeps it, but has not failed.
const CANCELLED: &str = "an operator has cancelled it";

/// A job that is running again has the host of its new attempt, which has not failed.
const HOST_OF_FAILURE: &str = "CASE WHEN lease IS NULL THEN host END";
const NO_HOST: &str = "CAST(NULL AS nvarchar(128))";

/// The jobs that have failed or whose lease has run out, including those that are running again. It returns no result
/// set if the login may not read the table.
pub(crate) fn of_jobs() -> String {
    let has_failed = format!(
        "lost_leases IS NOT NULL AND (last_reason NOT LIKE N'{CANCELLED}%' OR leased_until <= SYSUTCDATETIME())"
    );
    let query = count("[ssbroker].[work_items]", "NOLOCK", "last_reason", HOST_OF_FAILURE, &has_failed);
    format!("IF HAS_PERMS_BY_NAME(N'ssbroker.work_items', N'OBJECT', N'SELECT') = 1 {query}")
}

/// The failed rows of `ssbroker.retries`.
pub(crate) fn of_retries() -> String {
    let has_failed = format!("ISNULL(last_reason, N'') NOT LIKE N'{CANCELLED}%'");
    count("[ssbroker].[retries]", SKIPPING, "last_reason", NO_HOST, &has_failed)
}

/// The requeued letters that wait in the dead-letter table.
pub(crate) fn of_requeued() -> String {
    let has_failed = format!("cause = N'requeued' AND reason NOT LIKE N'{CANCELLED}%'");
    count("[ssbroker].[dead_letters]", SKIPPING, "reason", NO_HOST, &has_failed)
}

fn count(table: &str, hints: &str, reason: &str, host: &str, has_failed: &str) -> String {
    let without_digits = "0123456789abcdef"
        .chars()
        .fold("LOWER(s.reason)".to_owned(), |text, digit| format!("REPLACE({text}, N'{digit}', N'')"));
    template!("sql/count_failures.sql").fill(&[
        ("table", table),
        ("hints", hints),
        ("reason", reason),
        ("host", host),
        ("has_failed", has_failed),
        ("without_digits", &without_digits),
    ])
}
