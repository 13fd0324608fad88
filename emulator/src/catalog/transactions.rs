//! `sys.dm_tran_session_transactions` and `sys.dm_tran_database_transactions`: the open transactions.

use super::{View, ViewColumn, always, local_datetime, off, on, optional, required};
use crate::catalog::Same::{Null, Number};
use crate::engine::{DatabaseId, Op, OpenTransaction, Permission, Securable, Tx};
use crate::value::{SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View { schema: "sys", name: "dm_tran_session_transactions", columns: OF_SESSIONS, rows: of_sessions },
    View { schema: "sys", name: "dm_tran_database_transactions", columns: OF_DATABASES, rows: of_databases },
];

const OF_SESSIONS: &[ViewColumn] = &[
    optional("session_id", SqlType::Int),
    required("transaction_id", SqlType::BigInt),
    always("transaction_descriptor", SqlType::Binary(8), Null),
    always("enlist_count", SqlType::Int, Number(1)),
    on("is_user_transaction"),
    on("is_local"),
    off("is_enlisted"),
    off("is_bound"),
    required("open_transaction_count", SqlType::Int),
];

/// The sessions that have an explicit transaction open.
fn of_sessions(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    tx.require(Permission::ViewServerState, Securable::Server)?;
    let row = |it: OpenTransaction| vec![i32::from(it.spid).into(), it.id.into(), it.trancount.into()];
    Ok(tx.open_transactions().into_iter().map(row).collect())
}

/// The emulator has no log, so the columns about log records are left out.
const OF_DATABASES: &[ViewColumn] = &[
    required("transaction_id", SqlType::BigInt),
    required("database_id", SqlType::Int),
    optional("database_transaction_begin_time", SqlType::DateTime),
    required("database_transaction_type", SqlType::Int),
    required("database_transaction_state", SqlType::Int),
];

/// One row for each database that a transaction has changed. A transaction that has changed nothing is listed
/// in its session's database, without a begin time.
fn of_databases(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    tx.require(Permission::ViewServerState, Securable::Server)?;
    let mut rows = Vec::new();
    for it in tx.open_transactions() {
        let (began, kind, state) = match it.first_write {
            Some(time) => (local_datetime(tx, time), 1, 4),
            None => (Value::Null, 2, 3),
        };
        let row = |database: &DatabaseId| {
            vec![it.id.into(), database.0.into(), began.clone(), Value::Int(kind), Value::Int(state)]
        };
        rows.extend(it.databases.iter().map(row));
    }
    Ok(rows)
}
