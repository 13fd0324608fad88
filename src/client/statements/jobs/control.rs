//! The statements by which a consumer keeps its row of `ssbroker.job_queues` and its history up to date
//! (`sql/12-job-control.sql`). The request that takes jobs applies the settings; see `exchange.rs`.

use super::super::template::template;
use super::super::{Statement, quoted_text};
use crate::client::values::QueueName;

const JOB_QUEUES: &str = "[ssbroker].[job_queues]";

/// The most rows of history that one request removes.
pub(crate) const MAX_REMOVED: i32 = 1_000;

/// The objects for jobs that a database has and a consumer may use. Each includes the earlier ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum JobSchema {
    /// Only `ssbroker.work_items`.
    #[default]
    Table,
    /// `ssbroker.job_queues`.
    Settings,
    /// `ssbroker.finished_jobs`.
    History,
}

impl JobSchema {
    /// Reads the number that `sql/job_schema.sql` returns.
    pub(crate) fn from_number(number: i32) -> Self {
        match number {
            ..=1 => Self::Table,
            2 => Self::Settings,
            _ => Self::History,
        }
    }
}

/// Records that a queue has a consumer of jobs. With history it also removes up to `most` expired rows. Returns one
/// row: `removed`.
pub(crate) fn note_consumer(queue: &QueueName, schema: JobSchema, most: i32) -> Statement<'static> {
    let note = template!("sql/note_consumer.sql").fill(&[("job_queues", JOB_QUEUES)]);
    let remove = if schema == JobSchema::History {
        template!("sql/remove_finished.sql").text()
    } else {
        "SELECT 0 AS removed;"
    };
    Statement::look(format_args!("{note} {remove}")).bind_queue(queue).bind_int("@most", most)
}

/// Like `note_consumer`, for queues of any database. It does nothing without the table or the permissions on it.
pub(crate) fn note_idle_consumers(database: &str, queues: &[QueueName]) -> Statement<'static> {
    let table = format!("{}.{JOB_QUEUES}", crate::client::values::quote(database));
    let note = template!("sql/note_consumer.sql").fill(&[("job_queues", &table)]);
    let call = |queue: &QueueName| {
        format!("EXEC sp_executesql @note, N'@queue nvarchar(300)', {};", quoted_text(&queue.quoted()))
    };
    Statement::look(format_args!(
        "DECLARE @note nvarchar(max) = {}; IF {} BEGIN {} END;",
        quoted_text(&note),
        has_permissions(&table, &["SELECT", "INSERT", "UPDATE"]),
        queues.iter().map(call).collect::<Vec<_>>().join(" ")
    ))
}

/// Records that a queue has an ordered consumer. It does nothing without the table or the permissions on it.
pub(in super::super) fn clear_consumer(queue: &QueueName) -> String {
    format!(
        "IF {} UPDATE q SET consumer_seen = NULL FROM {JOB_QUEUES} AS q WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, \
         FORCESEEK) WHERE queue_name = {} AND consumer_seen IS NOT NULL;",
        has_permissions(JOB_QUEUES, &["SELECT", "UPDATE"]),
        quoted_text(&queue.quoted())
    )
}

fn has_permissions(table: &str, permissions: &[&str]) -> String {
    let has =
        |permission| format!("HAS_PERMS_BY_NAME({}, N'OBJECT', N'{permission}') = 1", quoted_text(table));
    permissions.iter().map(has).collect::<Vec<_>>().join(" AND ")
}

/// Copies the job `@id` to the history, if it has the lease in the variable `lease`.
pub(super) fn record_finished(lease: &str, skips_locked: bool) -> String {
    let row_hints = if skips_locked { "ROWLOCK, READPAST, READCOMMITTEDLOCK" } else { "ROWLOCK" };
    template!("sql/record_finished.sql").fill(&[("lease", lease), ("row_hints", row_hints)])
}
