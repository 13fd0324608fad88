//! The names of watches, and the queries that show the state of watches and of the pump (`sql/15-pump.sql`,
//! `sql/17-watches.sql`).

use super::{Argument, Statement, quoted_text};
use crate::client::values::{QueueName, SqlValue, quote};

/// The schema of the queues of watches. Each queue has the name of its watch.
pub(crate) const WATCH_SCHEMA: &str = "ssbroker_watch";
/// The service of a watch is this prefix and the name of the watch.
pub(crate) const WATCH_SERVICES: &str = "//ssbroker/watch/";

/// Starts the pump again if NEW_BROKER has deleted its timer. It does nothing where there is no pump, or no
/// permission. Periodic checks append it to their query.
pub(crate) fn resume(database: Option<&str>) -> String {
    let database = database.map(|name| format!("{}.", quote(name))).unwrap_or_default();
    let procedure = format!("{database}[ssbroker].[resume_watches]");
    format!(" IF HAS_PERMS_BY_NAME({}, N'OBJECT', N'EXECUTE') = 1 EXEC {procedure};", quoted_text(&procedure))
}

/// Like `resume`, for a consumer whose queue belongs to a watch.
pub(super) fn resume_for(queue: &QueueName) -> String {
    let is_watch = queue.schema().is_some_and(|schema| schema.eq_ignore_ascii_case(WATCH_SCHEMA));
    if is_watch { resume(None) } else { String::new() }
}

/// The parts of a snapshot that `ssbroker.pump_state` returns, in order.
pub(crate) const PUMP_STATE: (&[&str], &str) =
    (&["pumps", "outgoing", "overdue", "schedules", "schedule_dialogs"], "EXEC [ssbroker].[pump_state];");

/// The parts of a snapshot that `ssbroker.watch_states` returns, in order.
pub(crate) const WATCH_STATES: (&[&str], &str) =
    (&["watches", "watch_queues"], "EXEC [ssbroker].[watch_states];");

/// The Error messages that the pump leaves for their readers. There are none before schema version 8.
pub(crate) const UNREAD_ERRORS: (&[&str], &str) = (
    &["unread_errors"],
    "IF HAS_PERMS_BY_NAME(N'ssbroker_internal.unread_error_state', N'OBJECT', N'EXECUTE') = 1 \
     EXEC [ssbroker_internal].[unread_error_state];",
);

/// The parts of a snapshot that [`delivery_state`] returns, in order.
pub(crate) const DELIVERY_PARTS: [&str; 6] =
    ["pumps", "outgoing", "overdue", "own_unsent", "held", "schedules"];

/// What waits on its way to the queue with this `object_id`, or to any from which the login may receive. It returns
/// nothing without a pump of version 5.
pub(crate) fn delivery_state(database: &str, queue: Option<i32>) -> Statement<'static> {
    call_for_queue(database, "delivery_state", queue)
}

/// Like [`delivery_state`], for the errors that the pump has stored. It returns nothing without a pump of version 7.
pub(crate) fn rejection_state(database: &str, queue: Option<i32>) -> Statement<'static> {
    call_for_queue(database, "rejection_state", queue)
}

fn call_for_queue(database: &str, procedure: &str, queue: Option<i32>) -> Statement<'static> {
    let procedure = format!("{}.[ssbroker_internal].[{procedure}]", quote(database));
    let is_permitted = format!("HAS_PERMS_BY_NAME({}, N'OBJECT', N'EXECUTE') = 1", quoted_text(&procedure));
    Statement::look_in_english(format!("IF {is_permitted} EXEC {procedure} @queue;")).bind(
        "@queue",
        "int",
        Argument::Value(queue.map_or(SqlValue::Null, SqlValue::I32)),
    )
}

/// The state of the watch that has this queue, if this login may read it.
pub(crate) fn state_of_queue(database: &str, queue: &str) -> String {
    let procedure = format!("{}.[ssbroker].[watch_states]", quote(database));
    let is_permitted = format!("HAS_PERMS_BY_NAME({}, N'OBJECT', N'EXECUTE') = 1", quoted_text(&procedure));
    format!("IF {is_permitted} EXEC {procedure} {};", quoted_text(queue))
}

/// The due rows of `ssbroker.delayed_messages`, in a database without `ssbroker.pump_state`.
pub(crate) fn overdue(database: &str) -> String {
    let table = format!("{}.[ssbroker].[delayed_messages]", quote(database));
    format!(
        "IF HAS_PERMS_BY_NAME({}, N'OBJECT', N'SELECT') = 1 SELECT from_service_name AS from_service, to_service_name \
         AS service, COUNT_BIG(*) AS count, DATEDIFF_BIG(second, MIN(due), SYSUTCDATETIME()) AS seconds FROM (SELECT TOP \
         (10000) from_service_name, to_service_name, due FROM {table} WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) WHERE \
         due <= SYSUTCDATETIME()) AS d GROUP BY from_service_name, to_service_name;",
        quoted_text(&table)
    )
}

/// The parts of a snapshot that describe a pump of version 1, which has no procedure for that.
pub(crate) const PUMP_1: &[(&str, &str)] = &[
    (
        "pumps",
        "SELECT CAST((SELECT COUNT(*) FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK) WHERE d.lane = -2 AND EXISTS \
         (SELECT 1 FROM sys.conversation_endpoints AS e WITH (NOLOCK) WHERE e.conversation_handle = \
         d.conversation_handle AND e.state = 'SO')) AS bit) AS has_timer, CAST((SELECT COUNT(*) FROM (SELECT TOP (1) \
         due FROM [ssbroker_internal].[scheduled] WITH (NOLOCK)) AS s) AS bit) AS has_delayed;",
    ),
    (
        "outgoing",
        "SELECT o.from_service_name AS from_service, o.to_service_name AS service, \
         COUNT_BIG(*) AS count, DATEDIFF(second, MIN(o.stored), SYSUTCDATETIME()) \
         AS seconds, (SELECT MAX(h.reason) FROM [ssbroker_internal].[held_lanes] AS h WITH (NOLOCK) WHERE \
         h.to_service_name = o.to_service_name) AS reason FROM (SELECT TOP (100000) from_service_name, \
         to_service_name, stored FROM \
         [ssbroker_internal].[outgoing] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)) AS o GROUP BY o.from_service_name, \
         o.to_service_name;",
    ),
    (
        "overdue",
        "SELECT from_service_name AS from_service, to_service_name AS service, COUNT_BIG(*) AS count, DATEDIFF(second, \
         MIN(due), SYSUTCDATETIME()) AS seconds FROM [ssbroker_internal].[scheduled] WITH (ROWLOCK, READPAST, \
         READCOMMITTEDLOCK) WHERE due <= SYSUTCDATETIME() GROUP BY from_service_name, to_service_name;",
    ),
];

/// The part of a snapshot that describes the watches of version 1. The trigger shows where a renamed table is now.
pub(crate) const WATCHES_1: (&str, &str) = (
    "watches",
    "SELECT w.name AS name, ISNULL(OBJECT_SCHEMA_NAME(x.id), w.schema_name) AS [schema], ISNULL(OBJECT_NAME(x.id), \
     w.table_name) AS [table], w.capture AS capture, CAST(ISNULL(x.id, 0) AS bit) AS has_table, \
     OBJECT_ID(N'ssbroker_watch.' + QUOTENAME(w.name), N'SQ') AS queue, t.is_disabled AS is_trigger_disabled, \
     w.tracked_version AS tracked_version, (SELECT k.min_valid_version FROM sys.change_tracking_tables AS k WHERE \
     k.object_id = x.id) AS min_valid_version, DATEDIFF(second, w.reloaded, SYSUTCDATETIME()) AS reloaded_seconds, \
     CASE WHEN w.backfill_step IS NOT NULL THEN w.backfilled_rows END AS backfilled, w.last_error AS error, \
     DATEDIFF(second, w.failing_since, SYSUTCDATETIME()) AS failing_seconds, (SELECT MIN(s.column_name) FROM \
     [ssbroker_internal].[watched_columns] AS s WITH (NOLOCK) WHERE s.watch_name = w.name AND NOT EXISTS (SELECT 1 FROM \
     sys.columns AS c WITH (NOLOCK) WHERE c.object_id = x.id AND c.name = s.column_name COLLATE CATALOG_DEFAULT \
     AND c.system_type_id = \
     s.system_type_id AND c.max_length = s.max_length AND c.scale = s.scale)) AS changed_column, (SELECT MIN(c.name) \
     FROM sys.columns AS c WITH (NOLOCK) WHERE c.object_id = x.id AND w.has_all_columns = 1 AND c.is_hidden = 0 AND NOT \
     EXISTS (SELECT 1 FROM [ssbroker_internal].[watched_columns] AS s WITH (NOLOCK) WHERE s.watch_name = w.name AND \
     s.column_name COLLATE CATALOG_DEFAULT = c.name)) \
     AS new_column FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK) LEFT JOIN sys.triggers \
     AS t WITH (NOLOCK) ON t.name = N'ssbroker_watch_' + w.name COLLATE CATALOG_DEFAULT \
     CROSS APPLY (SELECT ISNULL(t.parent_id, \
     OBJECT_ID(QUOTENAME(w.schema_name) + N'.' + QUOTENAME(w.table_name), N'U')) AS id) AS x ORDER BY w.name;",
);
