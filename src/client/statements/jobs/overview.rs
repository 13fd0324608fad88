//! The queries by which tools show jobs. They take no locks.

use super::super::quoted_text;
use super::super::template::template;

/// Its error tells a table of jobs that is missing from one that is hidden, which the catalog cannot.
pub(crate) const PROBE: &str =
    "IF SCHEMA_ID(N'ssbroker') IS NOT NULL SELECT TOP (0) id FROM [ssbroker].[work_items] WITH (NOLOCK);";

/// The columns of the view `ssbroker.job_counts`, without `finished_last_minute`, which reads the history.
const COUNTS: &str = "queue, running, running_seconds, waiting, due, due_seconds, failing, postponed, paused_seconds, \
                      pause_reason, max_running, rate_count, rate_seconds, keep_seconds, consumer_seconds";

fn may_read(object: &str) -> String {
    format!("HAS_PERMS_BY_NAME({}, N'OBJECT', N'SELECT') = 1", quoted_text(object))
}

/// The jobs of each queue, with the columns of `ssbroker.job_counts`. Without that view, the rows have only `queue`,
/// `running`, `waiting`, `due`, `failing`, `postponed` and `due_seconds`.
pub(crate) fn counts() -> String {
    const VIEW: &str = "[ssbroker].[job_counts]";
    format!(
        "IF {} SELECT {COUNTS}, finished_last_minute FROM {VIEW} WITH (NOLOCK); \
         ELSE IF OBJECT_ID(N'ssbroker.work_items', N'U') IS NOT NULL BEGIN {} END;",
        may_read(VIEW),
        count_in_table("[ssbroker].[work_items]")
    )
}

/// Like `counts` without `finished_last_minute`, for any database and a login that may lack SELECT permission. If it has
/// the permission, a row with the single column `has_settings` follows, which is 1 if the view was read.
///
/// The activator polls with this in order to launch programs and report outdated objects, so it compiles on any schema.
pub(crate) fn counts_if_permitted(database: &str) -> String {
    let [view, table] = ["job_counts", "work_items"]
        .map(|name| format!("{}.[ssbroker].[{name}]", crate::client::values::quote(database)));
    format!(
        "IF {} BEGIN SELECT {COUNTS} FROM {view} WITH (NOLOCK); SELECT 1 AS has_settings; END ELSE IF {} BEGIN \
         IF COL_LENGTH({}, N'postponements') IS NOT NULL EXEC sp_executesql {}; SELECT 0 AS has_settings; END;",
        may_read(&view),
        may_read(&table),
        quoted_text(&table),
        quoted_text(&count_in_table(&table))
    )
}

fn count_in_table(table: &str) -> String {
    template!("sql/count_jobs.sql").fill(&[("table", table)])
}
