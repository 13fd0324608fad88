//! Dynamic management views: queue monitors, activated tasks, sessions (spec 5.1, 5.4, 8). They need VIEW
//! SERVER STATE.

use std::time::Duration;

use super::{View, ViewColumn, always, datetime, local_datetime, name, off, on, optional, required};
use crate::catalog::Same::{Null, Number, Text};
use crate::engine::{
    DatabaseId, ObjectId, Op, Permission, Securable, SessionInfo, SessionSettings, Tx, WaitCount,
};
use crate::request::IsolationLevel;
use crate::value::{Length, SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View {
        schema: "sys",
        name: "dm_broker_queue_monitors",
        columns: QUEUE_MONITORS,
        rows: |tx, database| queue_monitors(tx, database, None),
    },
    View {
        schema: "sys",
        name: "dm_broker_activated_tasks",
        columns: ACTIVATED_TASKS,
        rows: activated_tasks,
    },
    View { schema: "sys", name: "dm_os_wait_stats", columns: WAITS, rows: waits },
    View { schema: "sys", name: "dm_exec_sessions", columns: SESSIONS, rows: exec_sessions },
];

const QUEUE_MONITORS: &[ViewColumn] = &[
    optional("database_id", SqlType::Int),
    optional("queue_id", SqlType::Int),
    optional("state", SqlType::nvarchar(32)),
    optional("last_empty_rowset_time", SqlType::DateTime),
    optional("last_activated_time", SqlType::DateTime),
    optional("tasks_waiting", SqlType::Int),
];

/// Monitors of all databases, as the real view has them.
pub(super) fn queue_monitors(
    tx: &Tx<'_>,
    _database: DatabaseId,
    id: Option<ObjectId>,
) -> Op<Vec<Vec<Value>>> {
    require_server_state(tx)?;
    let mut rows = Vec::new();
    for it in id.map_or_else(|| tx.monitors(), |id| tx.monitors_of(id)) {
        let row = |state: &str, waiting: i32| {
            vec![
                it.queue.database.0.into(),
                it.queue.object.0.into(),
                name(state),
                it.last_empty_rowset_time.map_or(Value::Null, datetime),
                it.last_activated_time.map_or(Value::Null, datetime),
                waiting.into(),
            ]
        };
        if tx.conditions().has_dropped_monitors {
            rows.push(row("DROPPED", 0));
        }
        rows.push(row(it.state.name(), i32::try_from(it.tasks_waiting).unwrap_or(i32::MAX)));
    }
    Ok(rows)
}

const ACTIVATED_TASKS: &[ViewColumn] = &[
    optional("spid", SqlType::Int),
    optional("database_id", SqlType::SmallInt),
    optional("queue_id", SqlType::Int),
    optional("procedure_name", SqlType::nvarchar(650)),
    optional("execute_as", SqlType::Int),
];

/// The running activated procedures of all databases.
fn activated_tasks(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    require_server_state(tx)?;
    let tasks = tx.activated_tasks().into_iter();
    Ok(tasks
        .map(|it| {
            vec![
                i32::from(it.spid).into(),
                Value::SmallInt(i16::try_from(it.queue.database.0).unwrap_or(i16::MAX)),
                it.queue.object.0.into(),
                name(&it.procedure),
                it.execute_as.into(),
            ]
        })
        .collect())
}

const WAITS: &[ViewColumn] = &[
    required("wait_type", SqlType::nvarchar(60)),
    required("waiting_tasks_count", SqlType::BigInt),
    required("wait_time_ms", SqlType::BigInt),
    required("max_wait_time_ms", SqlType::BigInt),
    always("signal_wait_time_ms", SqlType::BigInt, Number(0)),
];

/// The wait statistics of sessions. SQL Server's other BROKER wait types concern its broker threads, which the emulator
/// does not have.
fn waits(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    require_server_state(tx)?;
    let milliseconds = |time: Duration| i64::try_from(time.as_millis()).unwrap_or(i64::MAX).into();
    let row = |(kind, count): (String, WaitCount)| {
        vec![name(&kind), count.waits.into(), milliseconds(count.total), milliseconds(count.longest)]
    };
    Ok(tx.wait_counts().into_iter().map(row).collect())
}

const SESSIONS: &[ViewColumn] = &[
    required("session_id", SqlType::SmallInt),
    required("login_time", SqlType::DateTime),
    optional("host_name", SqlType::nvarchar(128)),
    optional("program_name", SqlType::nvarchar(128)),
    always("host_process_id", SqlType::Int, Null),
    always("client_version", SqlType::Int, Null),
    always("client_interface_name", SqlType::nvarchar(32), Null),
    required("security_id", SqlType::VarBinary(Length::Limited(85))),
    required("login_name", SqlType::nvarchar(128)),
    always("nt_domain", SqlType::nvarchar(128), Null),
    always("nt_user_name", SqlType::nvarchar(128), Null),
    required("status", SqlType::nvarchar(30)),
    always("context_info", SqlType::VarBinary(Length::Limited(128)), Null),
    always("cpu_time", SqlType::Int, Number(0)),
    always("memory_usage", SqlType::Int, Number(0)),
    always("total_scheduled_time", SqlType::Int, Number(0)),
    always("total_elapsed_time", SqlType::Int, Number(0)),
    always("endpoint_id", SqlType::Int, Number(4)),
    required("last_request_start_time", SqlType::DateTime),
    always("last_request_end_time", SqlType::DateTime, Null),
    always("reads", SqlType::BigInt, Number(0)),
    always("writes", SqlType::BigInt, Number(0)),
    always("logical_reads", SqlType::BigInt, Number(0)),
    on("is_user_process"),
    always("text_size", SqlType::Int, Number(-1)),
    always("language", SqlType::nvarchar(128), Text("us_english")),
    required("date_format", SqlType::nvarchar(3)),
    required("date_first", SqlType::SmallInt),
    required("quoted_identifier", SqlType::Bit),
    required("arithabort", SqlType::Bit),
    required("ansi_null_dflt_on", SqlType::Bit),
    off("ansi_defaults"),
    required("ansi_warnings", SqlType::Bit),
    required("ansi_padding", SqlType::Bit),
    on("ansi_nulls"),
    on("concat_null_yields_null"),
    required("transaction_isolation_level", SqlType::SmallInt),
    required("lock_timeout", SqlType::Int),
    required("deadlock_priority", SqlType::Int),
    always("row_count", SqlType::BigInt, Number(0)),
    always("prev_error", SqlType::Int, Number(0)),
    required("original_security_id", SqlType::VarBinary(Length::Limited(85))),
    required("original_login_name", SqlType::nvarchar(128)),
    always("last_successful_logon", SqlType::DateTime, Null),
    always("last_unsuccessful_logon", SqlType::DateTime, Null),
    always("unsuccessful_logons", SqlType::BigInt, Null),
    always("group_id", SqlType::Int, Number(2)),
    required("database_id", SqlType::SmallInt),
    always("authenticating_database_id", SqlType::Int, Number(1)),
    required("open_transaction_count", SqlType::Int),
    always("page_server_reads", SqlType::BigInt, Number(0)),
];

/// Every caller sees its own session. Seeing other sessions requires VIEW SERVER STATE, as in the real view.
fn exec_sessions(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let sees_all = tx.has_permission(Permission::ViewServerState, Securable::Server);
    let visible = tx.sessions().filter(|(id, ..)| sees_all || *id == tx.call().session);
    Ok(visible
        .map(|(id, it, trancount)| {
            let login = tx.state().logins.get(it.login);
            let login_name = login.map_or(Value::Null, |login| name(&login.name));
            let sid = login.map_or(Value::Null, |login| Value::Binary(login.sid.to_vec().into()));
            let request = tx.request_of(id);
            let mut row = vec![
                Value::SmallInt(it.spid),
                local_datetime(tx, it.login_time),
                name(&it.host),
                name(&it.application),
                sid.clone(),
                login_name.clone(),
                name(if request.is_some() { "running" } else { "sleeping" }),
                local_datetime(tx, request.map_or(it.login_time, |request| request.started)),
            ];
            row.extend(settings(it, tx.settings_of(id)));
            let database = Value::SmallInt(i16::try_from(it.database.0).unwrap_or(i16::MAX));
            row.extend([sid, login_name, database, trancount.into()]);
            row
        })
        .collect())
}

/// The columns from `date_format` to `deadlock_priority`, in the views of sessions and of requests.
pub(super) fn settings(info: &SessionInfo, settings: SessionSettings) -> impl Iterator<Item = Value> {
    // QUOTED_IDENTIFIER, ARITHABORT, ANSI_NULL_DFLT_ON, ANSI_WARNINGS and ANSI_PADDING in `@@OPTIONS`.
    let switches = [256, 64, 1024, 8, 16].map(|bit| Value::Bit(settings.options & bit != 0));
    let lock_timeout = info.lock_timeout.map(|limit| i32::try_from(limit.as_millis()).unwrap_or(i32::MAX));
    let dates = [name(settings.date_format), Value::SmallInt(settings.date_first.into())];
    dates.into_iter().chain(switches).chain([
        Value::SmallInt(isolation_number(info.isolation)),
        lock_timeout.unwrap_or(-1).into(),
        Value::Int(settings.deadlock_priority.into()),
    ])
}

/// How views number the isolation levels.
fn isolation_number(level: IsolationLevel) -> i16 {
    match level {
        IsolationLevel::ReadUncommitted => 1,
        IsolationLevel::ReadCommitted => 2,
        IsolationLevel::RepeatableRead => 3,
        IsolationLevel::Serializable => 4,
        IsolationLevel::Snapshot => 5,
    }
}

pub(super) fn require_server_state(tx: &Tx<'_>) -> Op<()> {
    Ok(tx.require(Permission::ViewServerState, Securable::Server)?)
}
