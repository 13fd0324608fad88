//! Views of the server itself: its name, its files, its connections and locks, and the caller's identity.

use super::{View, ViewColumn, always, local_datetime, name, off, on, optional, required, unset_datetime};
use crate::catalog::Same::{Null, Number, Text};
use crate::engine::{DatabaseId, LockInfo, Op, Permission, Resource, Securable, Tx};
use crate::value::{Length, SqlType, Value};

pub(super) const VIEWS: &[View] = &[
    View { schema: "sys", name: "servers", columns: SERVERS, rows: servers },
    View { schema: "sys", name: "configurations", columns: CONFIGURATIONS, rows: configurations },
    View { schema: "sys", name: "filegroups", columns: FILEGROUPS, rows: filegroups },
    View { schema: "sys", name: "data_spaces", columns: DATA_SPACES, rows: filegroups },
    View { schema: "sys", name: "login_token", columns: TOKEN, rows: login_token },
    View { schema: "sys", name: "user_token", columns: TOKEN, rows: user_token },
    View { schema: "sys", name: "dm_exec_connections", columns: CONNECTIONS, rows: connections },
    View { schema: "sys", name: "dm_tran_locks", columns: LOCKS, rows: locks },
];

const SERVERS: &[ViewColumn] = &[
    always("server_id", SqlType::Int, Number(0)),
    required("name", SqlType::SYSNAME),
    always("product", SqlType::SYSNAME, Text("SQL Server")),
    always("provider", SqlType::SYSNAME, Text("SQLNCLI")),
    optional("data_source", SqlType::nvarchar(4000)),
    always("location", SqlType::nvarchar(4000), Null),
    always("provider_string", SqlType::nvarchar(4000), Null),
    always("catalog", SqlType::SYSNAME, Null),
    always("connect_timeout", SqlType::Int, Number(0)),
    always("query_timeout", SqlType::Int, Number(0)),
    off("is_linked"),
    on("is_remote_login_enabled"),
    on("is_rpc_out_enabled"),
    off("is_data_access_enabled"),
    off("is_collation_compatible"),
    on("uses_remote_collation"),
    always("collation_name", SqlType::SYSNAME, Null),
    off("lazy_schema_validation"),
    off("is_system"),
    off("is_publisher"),
    off("is_subscriber"),
    off("is_distributor"),
    off("is_nonsql_subscriber"),
    on("is_remote_proc_transaction_promotion_enabled"),
    required("modify_date", SqlType::DateTime),
    off("is_rda_server"),
];

/// The server itself; there are no linked servers.
fn servers(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let own = name(tx.server_name());
    Ok(vec![vec![own.clone(), own, unset_datetime()]])
}

const CONFIGURATIONS: &[ViewColumn] = &[
    required("configuration_id", SqlType::Int),
    required("name", SqlType::nvarchar(35)),
    optional("value", SqlType::SqlVariant),
    optional("minimum", SqlType::SqlVariant),
    optional("maximum", SqlType::SqlVariant),
    optional("value_in_use", SqlType::SqlVariant),
    required("description", SqlType::nvarchar(255)),
    on("is_dynamic"),
    off("is_advanced"),
];

/// The settings that scripts read, with the values of a new server. Only `nested triggers` and
/// `contained database authentication` can be changed.
fn configurations(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let known: [(i32, &str, i32, i32); 8] = [
        (101, "recovery interval (min)", 0, 32767),
        (115, "nested triggers", tx.allows_nested_triggers().into(), 1),
        (400, "CPU affinity", 0, i32::MAX),
        (518, "show advanced options", 0, 1),
        (1539, "max degree of parallelism", 0, 32767),
        (1544, "max server memory (MB)", i32::MAX, i32::MAX),
        (1562, "clr enabled", 0, 1),
        (16390, "xp_cmdshell", 0, 1),
    ];
    let row = |(id, title, value, most): &(i32, &str, i32, i32)| {
        let value = Value::Int(*value);
        vec![(*id).into(), name(title), value.clone(), 0.into(), (*most).into(), value, name(title)]
    };
    let contained =
        (16393, "contained database authentication", tx.state().allows_contained_users().into(), 1);
    Ok(known.iter().chain([&contained]).map(row).collect())
}

const DATA_SPACES: &[ViewColumn] = &[
    always("name", SqlType::SYSNAME, Text("PRIMARY")),
    always("data_space_id", SqlType::Int, Number(1)),
    always("type", SqlType::Char(2), Text("FG")),
    always("type_desc", SqlType::nvarchar(60), Text("ROWS_FILEGROUP")),
    on("is_default"),
    off("is_system"),
];

const FILEGROUPS: &[ViewColumn] =
    &super::joined::<{ DATA_SPACES.len() + FILEGROUP_COLUMNS.len() }>(DATA_SPACES, FILEGROUP_COLUMNS);

const FILEGROUP_COLUMNS: &[ViewColumn] = &[
    always("filegroup_guid", SqlType::UniqueIdentifier, Null),
    always("log_filegroup_id", SqlType::Int, Null),
    off("is_read_only"),
    off("is_autogrow_all_files"),
];

/// The one file group that every database has.
fn filegroups(_tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(vec![Vec::new()])
}

const TOKEN: &[ViewColumn] = &[
    optional("principal_id", SqlType::Int),
    optional("sid", SqlType::VarBinary(Length::Limited(85))),
    optional("name", SqlType::nvarchar(128)),
    optional("type", SqlType::nvarchar(128)),
    always("usage", SqlType::nvarchar(128), Text("GRANT OR DENY")),
];

/// The login that the session acts as; roles of the server are in `sys.server_role_members`.
fn login_token(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let login = tx.principal().login.and_then(|login| tx.state().logins.get(login));
    let row = |login: &std::sync::Arc<crate::engine::Login>| {
        let sid = Value::Binary(login.sid.to_vec().into());
        vec![login.id.0.into(), sid, name(&login.name), name("SQL LOGIN")]
    };
    Ok(login.map(row).into_iter().collect())
}

/// The user that the session acts as, and the role that every user belongs to.
fn user_token(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let Some(state) = tx.state().database(database) else { return Ok(Vec::new()) };
    let public = crate::engine::User::PUBLIC;
    let row = |(id, kind): (crate::engine::PrincipalId, &str)| {
        let user = state.users.get(id)?;
        Some(vec![id.0.into(), Value::Null, name(&user.name), name(kind)])
    };
    Ok([(tx.principal().user, "SQL USER"), (public, "ROLE")].into_iter().filter_map(row).collect())
}

const CONNECTIONS: &[ViewColumn] = &[
    optional("session_id", SqlType::Int),
    optional("most_recent_session_id", SqlType::Int),
    required("connect_time", SqlType::DateTime),
    always("net_transport", SqlType::nvarchar(40), Text("TCP")),
    always("protocol_type", SqlType::nvarchar(40), Text("TSQL")),
    always("protocol_version", SqlType::Int, Null),
    always("endpoint_id", SqlType::Int, Number(4)),
    always("encrypt_option", SqlType::nvarchar(40), Text("FALSE")),
    always("auth_scheme", SqlType::nvarchar(40), Text("SQL")),
    always("node_affinity", SqlType::SmallInt, Number(0)),
    always("num_reads", SqlType::Int, Null),
    always("num_writes", SqlType::Int, Null),
    always("last_read", SqlType::DateTime, Null),
    always("last_write", SqlType::DateTime, Null),
    always("net_packet_size", SqlType::Int, Null),
    always("client_net_address", SqlType::varchar(48), Null),
    always("client_tcp_port", SqlType::Int, Null),
    always("local_net_address", SqlType::varchar(48), Null),
    always("local_tcp_port", SqlType::Int, Null),
    always("connection_id", SqlType::UniqueIdentifier, Null),
    always("parent_connection_id", SqlType::UniqueIdentifier, Null),
    always("most_recent_sql_handle", SqlType::VarBinary(Length::Limited(64)), Null),
];

fn connections(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    tx.require(Permission::ViewServerState, Securable::Server)?;
    let row = |spid: i16| i32::from(spid).into();
    Ok(tx
        .sessions()
        .map(|(_, it, _)| vec![row(it.spid), row(it.spid), local_datetime(tx, it.login_time)])
        .collect())
}

const LOCKS: &[ViewColumn] = &[
    required("resource_type", SqlType::nvarchar(60)),
    always("resource_subtype", SqlType::nvarchar(60), Text("")),
    required("resource_database_id", SqlType::Int),
    required("resource_description", SqlType::nvarchar(256)),
    optional("resource_associated_entity_id", SqlType::BigInt),
    always("resource_lock_partition", SqlType::Int, Number(0)),
    required("request_mode", SqlType::nvarchar(60)),
    always("request_type", SqlType::nvarchar(60), Text("LOCK")),
    required("request_status", SqlType::nvarchar(60)),
    always("request_reference_count", SqlType::SmallInt, Number(1)),
    always("request_lifetime", SqlType::Int, Number(0)),
    required("request_session_id", SqlType::Int),
    always("request_exec_context_id", SqlType::Int, Number(0)),
    always("request_request_id", SqlType::Int, Number(0)),
    always("request_owner_type", SqlType::nvarchar(60), Text("TRANSACTION")),
    always("request_owner_id", SqlType::BigInt, Null),
    always("request_owner_guid", SqlType::UniqueIdentifier, Null),
    always("request_owner_lockspace_id", SqlType::nvarchar(32), Null),
    always("lock_owner_address", SqlType::VarBinary(Length::Limited(8)), Null),
];

fn locks(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    tx.require(Permission::ViewServerState, Securable::Server)?;
    let spid = |lock: &LockInfo| {
        tx.sessions().find(|(id, ..)| *id == lock.session).map_or(0, |(_, info, _)| i32::from(info.spid))
    };
    Ok(tx
        .locks()
        .into_iter()
        .map(|lock| {
            let (database, described, entity) = described(&lock.resource);
            vec![
                name(lock.resource.type_name()),
                database.into(),
                name(&described),
                entity.map_or(Value::Null, |id| i64::from(id).into()),
                name(lock.mode.name()),
                name(if lock.granted { "GRANT" } else { "WAIT" }),
                spid(&lock).into(),
            ]
        })
        .collect())
}

/// The database, description and object of a locked resource.
fn described(resource: &Resource) -> (i32, String, Option<i32>) {
    match resource {
        Resource::Database(database) => (database.0, String::new(), None),
        Resource::Object(object) => (object.database.0, String::new(), Some(object.object.0)),
        Resource::Row(table, row) => (table.database.0, format!("1:1:{}", row.0), Some(table.object.0)),
        Resource::Group(group) => (0, group.to_string(), None),
        Resource::Changes(transaction) => (0, format!("({})", transaction.0), None),
        Resource::Application(database, title) => (database.0, format!("0:[{title}]"), None),
    }
}
