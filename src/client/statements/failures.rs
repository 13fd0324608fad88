//! The queries that count failed messages and find their most common error.
//!
//! Each returns a row with `queue`, `count`, `reason` and `host` for every queue that has such messages.

use super::template::template;

/// The hints that leave out the rows which a consumer is handling.
const SKIPPING: &str = "ROWLOCK, READPAST, READCOMMITTEDLOCK";

/// How the reason of a cancelled job begins. A job that is requeued afterwards keeps it, but has not failed, and its row
/// has no other sign of that. `sql/17-schedules.sql` writes it too.
pub(crate) const CANCELLED: &str = "an operator has cancelled it";

/// A job that is running again has the host of its new attempt, which has not failed.
const HOST_OF_FAILURE: &str = "CASE WHEN lease IS NULL THEN host END";
const NO_HOST: &str = "CAST(NULL AS nvarchar(128))";

/// The condition that a stored reason is that of a failure.
fn is_failure_in(column: &str) -> String {
    format!("{column} NOT LIKE N'{CANCELLED}%'")
}

/// The jobs that have failed or whose lease has run out, including those that are running again. It returns no result
/// set if the login may not read the table.
pub(crate) fn of_jobs() -> String {
    let has_failed = format!(
        "lost_leases IS NOT NULL AND ({} OR leased_until <= SYSUTCDATETIME())",
        is_failure_in("last_reason")
    );
    let query = count("[ssbroker].[work_items]", "NOLOCK", "last_reason", HOST_OF_FAILURE, &has_failed);
    format!("IF HAS_PERMS_BY_NAME(N'ssbroker.work_items', N'OBJECT', N'SELECT') = 1 {query}")
}

/// The failed rows of `ssbroker.retries`.
pub(crate) fn of_retries() -> String {
    let has_failed = is_failure_in("ISNULL(last_reason, N'')");
    count("[ssbroker].[retries]", SKIPPING, "last_reason", NO_HOST, &has_failed)
}

/// The requeued letters that wait in the dead-letter table.
pub(crate) fn of_requeued() -> String {
    let has_failed = format!("cause = N'requeued' AND {}", is_failure_in("reason"));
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

#[cfg(test)]
mod tests {
    use super::CANCELLED;

    #[test]
    fn a_cancelled_delayed_message_has_the_reason_of_a_cancelled_job() {
        assert!(include_str!("../../../sql/17-schedules.sql").contains(&format!("N'{CANCELLED}; ")));
    }
}
