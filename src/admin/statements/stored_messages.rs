//! The texts that count the dead letters, retries and jobs of all queues of a database.

use crate::client::statements::snapshot::count_dead_letters;
use crate::client::statements::template::template;
use crate::client::statements::{Statement, jobs, quoted_text, watches};
use crate::client::values::{QueueName, quote};

/// A part of the summary that can fail by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum SummaryPart {
    /// The dead letters, including requeued ones.
    DeadLetters,
    Retries,
    Jobs,
    /// The keyed messages in the pump and the requeued letters, which count in the depth that the status shows.
    Outside,
    /// Counts nothing, but [wakes the pump](watches::resume) if that has lost its timer.
    Pump,
}

impl SummaryPart {
    pub(crate) const ALL: [Self; 5] =
        [Self::DeadLetters, Self::Retries, Self::Jobs, Self::Outside, Self::Pump];
}

/// Runs these parts, and skips a table that is missing or that this login may not read. A row has one of these forms:
///
/// - `source`, which is `table` or `procedure`: the dead letters were counted there.
/// - `queue`, `count` and `seconds`: the dead letters of a queue.
/// - `queue`, `due_milliseconds`, `retries` and `newest`: its retries, or its requeued dead letters. The time is that
///   since the first became due, and is negative before. Rows in flight are locked and left out. `newest` is the highest
///   id of a retry, and NULL for dead letters, which keep their id when they are requeued. The row also has
///   `due_rows`, and in `latest_due` the time at which the last of those became due. `letters` counts the requeued
///   letters, and `letter_groups` the conversation groups of those that are due.
/// - `queue`, `messages` and `seconds`: the backlog outside a queue. The pump counts it only for `queues`, or
///   for all if that is empty.
/// - `is_consumer`: the retries or jobs cover only the queues from which this login may receive.
/// - Those of [`counts_if_permitted`](jobs::overview::counts_if_permitted).
pub(crate) fn summary(database: &str, queues: &[QueueName], parts: &[SummaryPart]) -> Statement<'static> {
    let text = |part: &SummaryPart| match part {
        SummaryPart::DeadLetters => dead_letters(database),
        SummaryPart::Retries => {
            let table = format!("{}.[ssbroker].[retries]", quote(database));
            let count = template!("sql/count_retries.sql").fill(&[
                ("table", &table),
                ("rows", "1 = 1"),
                ("due", "due"),
                ("newest", "MAX(id)"),
                ("is_letter", "retries = 0 AND message_enqueue_time IS NULL"),
            ]);
            format!("IF {} {count} {}", may("SELECT", &table), report_consumer(database, "retries"))
        }
        SummaryPart::Jobs => format!(
            "{} {}",
            jobs::overview::counts_if_permitted(database),
            report_consumer(database, "work_items")
        ),
        SummaryPart::Outside => watches::outside_queues(Some(database), "@queues"),
        SummaryPart::Pump => watches::resume(Some(database)),
    };
    let names: String = queues.iter().map(QueueName::quoted).collect();
    let statement = Statement::look(parts.iter().map(text).collect::<Vec<_>>().join(" "));
    statement.bind_value("@queues", "nvarchar(max)", (!queues.is_empty()).then_some(names))
}

/// Makes the record that a consumer makes at its start, for each of these queues. It does nothing without the pump, or if
/// this login may not.
pub(crate) fn record_readers(database: &str, queues: &[QueueName]) -> Statement<'static> {
    let procedure = format!("{}.[ssbroker_internal].[record_reader]", quote(database));
    let call = |queue: &QueueName| format!("EXEC {procedure} {};", quoted_text(&queue.quoted()));
    let calls = queues.iter().map(call).collect::<Vec<_>>().join(" ");
    Statement::look(format!("IF {} BEGIN {calls} END;", may("EXECUTE", &procedure)))
}

/// The table shows a member of `ssbroker_consumer` only the queues from which it may receive, so such a login prefers the
/// procedure. Only the queue's own database knows that membership.
fn dead_letters(database: &str) -> String {
    let database = quote(database);
    let table = format!("{database}.[ssbroker].[dead_letters]");
    let procedure = format!("{database}.[ssbroker_internal].[dead_letter_state]");
    let may_select = may("SELECT", &table);
    let may_execute = may("EXECUTE", &procedure);
    let count_requeued = template!("sql/count_retries.sql").fill(&[
        ("table", &table),
        ("rows", "cause = N'requeued'"),
        ("due", "parked"),
        ("newest", "CAST(NULL AS bigint)"),
        ("is_letter", "1 = 1"),
    ]);
    format!(
        "DECLARE @is_consumer int; IF {may_select} AND {may_execute} EXEC {database}.sys.sp_executesql \
         N'SET @is_member = IS_MEMBER(N''ssbroker_consumer'');', N'@is_member int OUTPUT', @is_consumer OUTPUT; \
         IF {may_select} AND ISNULL(@is_consumer, 0) = 0 BEGIN SELECT N'table' AS source; {} END \
         ELSE IF {may_execute} BEGIN SELECT N'procedure' AS source; EXEC {procedure}; END; IF {may_select} {count_requeued}",
        count_dead_letters(&table),
    )
}

/// Returns the row `is_consumer` if the login reads this table as a member of `ssbroker_consumer`.
fn report_consumer(database: &str, table: &str) -> String {
    let database = quote(database);
    format!(
        "IF {} EXEC {database}.sys.sp_executesql N'IF IS_MEMBER(N''ssbroker_consumer'') = 1 SELECT 1 AS is_consumer;';",
        may("SELECT", &format!("{database}.[ssbroker].[{table}]"))
    )
}

fn may(permission: &str, object: &str) -> String {
    format!("HAS_PERMS_BY_NAME({}, N'OBJECT', N'{permission}') = 1", quoted_text(object))
}
