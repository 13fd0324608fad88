//! The queries with which the activator and the scaler count the rows of a queue and check their permissions.

use crate::client::statements::template::template;
use crate::client::statements::{Argument, Statement};
use crate::client::values::{QueueLocation, QueueName, SqlValue};

/// How many conversations [`ownership`] examines; a database may have millions.
const CONVERSATION_SAMPLE: u32 = 10_000;

/// Counts up to `most` rows that no transaction has locked: the ready messages, or all other rows. The status
/// leads the queue's clustered index, so neither count reads the rows of the other. Returns one row: `messages`.
pub(crate) fn unlocked_rows(location: &QueueLocation, ready: bool, most: u32) -> Statement<'static> {
    Statement::look(format!(
        "SELECT COUNT_BIG(*) AS messages FROM (SELECT TOP ({most}) status FROM {} WITH (READPAST, \
         READCOMMITTEDLOCK) WHERE status {} 1) AS f;",
        location.quoted(),
        if ready { "=" } else { "<>" }
    ))
}

/// Counts the messages of the queue with this `object_id`, and those that have arrived `since` an earlier count.
pub(crate) fn census(
    location: &QueueLocation,
    id: Option<i32>,
    since: Option<&str>,
    most: u32,
) -> Statement<'static> {
    let text = template!("sql/queue_census.sql").fill(&[
        ("queue", &location.quoted()),
        ("database", &location.prefix()),
        ("most", &most.to_string()),
    ]);
    Statement::look(text)
        .bind("@queue", "int", Argument::Value(id.map_or(SqlValue::Null, SqlValue::I32)))
        .bind("@since", "nvarchar(30)", Argument::Value(since.map(str::to_owned).into()))
}

/// Whether rollbacks can disable the queue with this `object_id`. Returns one row, `detects_poison`, unless the queue
/// is hidden.
pub(crate) fn poison_handling(location: &QueueLocation, id: i32) -> Statement<'static> {
    Statement::look(format!(
        "SELECT is_poison_message_handling_enabled AS detects_poison FROM {}sys.service_queues WITH (NOLOCK) \
         WHERE object_id = @queue;",
        location.prefix()
    ))
    .bind("@queue", "int", Argument::Value(SqlValue::I32(id)))
}

/// The time since the queue with this `object_id` last asked for a reader. Returns `milliseconds`, which may be NULL.
pub(crate) fn activation_age(database: &str, id: i32) -> Statement<'_> {
    Statement::look(
        "SELECT DATEDIFF_BIG(millisecond, MAX(last_activated_time), GETUTCDATE()) AS milliseconds FROM \
         sys.dm_broker_queue_monitors WITH (NOLOCK) WHERE database_id = DB_ID(@database) AND queue_id = @queue;",
    )
    .bind("@database", "nvarchar(128)", Argument::Text(database))
    .bind("@queue", "int", Argument::Value(SqlValue::I32(id)))
}

/// Whether the login has a permission on an object. Returns one row: `id`, which is NULL if the object is missing
/// or hidden, and `granted`.
pub(crate) fn object_permission<'a>(object: &'a str, permission: &'a str) -> Statement<'a> {
    Statement::look(
        "SELECT OBJECT_ID(@object) AS id, HAS_PERMS_BY_NAME(@object, N'OBJECT', @permission) AS granted;",
    )
    .bind("@object", "nvarchar(300)", Argument::Text(object))
    .bind("@permission", "nvarchar(128)", Argument::Text(permission))
}

/// The login's identity in this database. Returns one row: `database_name`, `user_name`, `is_db_owner`,
/// `is_consumer` and `sees_definitions`.
pub(crate) const DATABASE_USER: &str = "SELECT DB_NAME() AS database_name, USER_NAME() AS user_name, \
     IS_MEMBER(N'db_owner') AS is_db_owner, IS_MEMBER(N'ssbroker_consumer') AS is_consumer, \
     HAS_PERMS_BY_NAME(QUOTENAME(DB_NAME()), N'DATABASE', N'VIEW DEFINITION') AS sees_definitions;";

/// The visible services of a queue. Each row has `name`, `is_owned`, and the number of open `conversations` of the
/// service that belong to another user. That `principal_id` names the owner of a conversation is assumed.
pub(crate) fn ownership(queue: &QueueName) -> Statement<'static> {
    let is_ours = |owner: &str| {
        format!(
            "CASE WHEN USER_NAME({owner}) = USER_NAME() OR IS_MEMBER(USER_NAME({owner})) = 1 THEN 1 ELSE 0 END"
        )
    };
    Statement::look(format!(
        "SELECT s.name AS name, {} AS is_owned, (SELECT COUNT_BIG(*) FROM (SELECT TOP ({CONVERSATION_SAMPLE}) \
         service_id, principal_id, state FROM sys.conversation_endpoints WITH (NOLOCK)) AS e WHERE e.service_id \
         = s.service_id AND e.state NOT IN ('CD', 'DO') AND {} = 0) AS conversations FROM sys.services AS s WITH \
         (NOLOCK) WHERE s.service_queue_id = OBJECT_ID(@queue);",
        is_ours("s.principal_id"),
        is_ours("e.principal_id")
    ))
    .bind("@queue", "nvarchar(300)", Argument::Value(queue.quoted().into()))
}

/// Whether several sessions of this program wait for a message in this database. It needs VIEW SERVER STATE. Returns
/// one row: `are_several`.
pub(crate) const SEVERAL_RECEIVERS: &str = "SELECT CASE WHEN COUNT(*) > 1 THEN 1 ELSE 0 END AS are_several FROM \
     sys.dm_exec_requests AS r WITH (NOLOCK) JOIN sys.dm_exec_sessions AS s WITH (NOLOCK) ON s.session_id = r.session_id \
     WHERE r.wait_type = N'BROKER_RECEIVE_WAITFOR' AND r.database_id = DB_ID() AND s.program_name = APP_NAME();";
