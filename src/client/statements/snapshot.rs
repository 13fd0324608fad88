//! The texts that a snapshot of a whole broker is taken with.
//!
//! Their columns are named after the fields of the snapshot. They read catalog views WITH (NOLOCK), so none waits for a
//! transaction. They read only the first rows of data that grows with traffic (conversations, messages), so the cost
//! does not depend on its size. They use only columns documented for SQL Server 2016 and later, and read no message
//! body.

use super::guard::IS_USER_MESSAGE;
use super::template::template;
use super::{Argument, Statement, quoted_text, setup_tables};
use crate::client::values::{ConversationHandle, quote};

/// The maximum number of conversations that are read.
pub(crate) const CONVERSATIONS: u32 = 10_000;
/// The maximum number of messages that are read from a transmission queue.
pub(crate) const HELD_MESSAGES: u32 = 2_000;
/// The maximum number of messages that are read from a queue.
pub(crate) const QUEUED_MESSAGES: u32 = 1_000;

/// One row with the login, the server and the login's permissions.
pub(crate) const SERVER: &str = "SELECT CAST(SERVERPROPERTY(N'ServerName') AS nvarchar(256)) AS name, \
     CAST(SERVERPROPERTY(N'ProductVersion') AS nvarchar(60)) AS version, CAST(SERVERPROPERTY(N'Edition') AS \
     nvarchar(128)) AS edition, CAST(SERVERPROPERTY(N'EngineEdition') AS int) AS engine_edition, \
     SUSER_SNAME() AS login, DB_NAME() AS [database], CONVERT(nvarchar(30), SYSUTCDATETIME(), 126) AS taken, \
     CAST(COALESCE(IS_MEMBER(N'db_owner'), 0) AS bit) AS is_owner, \
     CAST(COALESCE(HAS_PERMS_BY_NAME(QUOTENAME(DB_NAME()), N'DATABASE', N'VIEW DEFINITION'), 0) AS bit) AS \
     sees_definitions, CAST(COALESCE(HAS_PERMS_BY_NAME(NULL, NULL, N'VIEW ANY DEFINITION'), 0) AS bit) AS \
     sees_server_definitions, CAST(CASE WHEN HAS_PERMS_BY_NAME(NULL, NULL, N'VIEW SERVER STATE') = 1 OR \
     HAS_PERMS_BY_NAME(NULL, NULL, N'VIEW SERVER PERFORMANCE STATE') = 1 THEN 1 ELSE 0 END AS bit) AS \
     sees_server_state, CAST(CASE WHEN CAST(DATABASEPROPERTYEX(DB_NAME(), N'Updateability') AS nvarchar(60)) = \
     N'READ_ONLY' THEN 1 ELSE 0 END AS bit) AS is_read_only, \
     CAST(ISNULL(SCHEMA_ID(N'ssbroker_internal'), 0) AS bit) AS has_pump, \
     CAST(ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.pump_state', N'OBJECT', N'EXECUTE'), 0) AS bit) AS reads_pump_state, \
     CAST(ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.watch_states', N'OBJECT', N'EXECUTE'), 0) AS bit) AS reads_watch_states;";

/// The catalog queries. Each entry has the name of a snapshot part and a query that returns one result set.
pub(crate) const CATALOG: &[(&str, &str)] = &[
    (
        "databases",
        "SELECT d.name AS name, d.database_id AS id, d.service_broker_guid AS broker, d.is_broker_enabled AS \
         is_broker_enabled, d.is_trustworthy_on AS is_trustworthy, d.is_honor_broker_priority_on AS \
         honors_priority, d.state_desc AS state, d.user_access_desc AS access, d.is_read_only AS \
         is_read_only, d.is_master_key_encrypted_by_server AS has_master_key, SUSER_SNAME(d.owner_sid) AS \
         owner, CAST(COALESCE(HAS_DBACCESS(d.name), 0) AS bit) AS is_accessible FROM sys.databases AS d WITH \
         (NOLOCK);",
    ),
    (
        "availability_groups",
        "SELECT d.database_id AS [database], g.name AS name FROM sys.databases AS d WITH (NOLOCK) LEFT JOIN \
         sys.availability_replicas AS r WITH (NOLOCK) ON r.replica_id = d.replica_id LEFT JOIN \
         sys.availability_groups AS g WITH (NOLOCK) ON g.group_id = r.group_id WHERE d.replica_id IS NOT NULL;",
    ),
    // A restore keeps the SID of dbo, and records the login that restored as the owner in master.
    (
        "ownership",
        "SELECT CAST(CASE WHEN p.sid <> d.owner_sid THEN 1 ELSE 0 END AS bit) AS is_mismatched FROM \
         sys.database_principals AS p WITH (NOLOCK) JOIN sys.databases AS d WITH (NOLOCK) ON d.database_id = \
         DB_ID() WHERE p.principal_id = 1;",
    ),
    (
        "master_keys",
        "SELECT CAST(COUNT(*) AS bit) AS is_present FROM sys.symmetric_keys AS k WITH (NOLOCK) WHERE k.name = \
         N'##MS_DatabaseMasterKey##';",
    ),
    (
        "queues",
        "SELECT q.object_id AS id, s.name AS [schema], q.name AS name, q.is_ms_shipped AS is_shipped, \
         q.max_readers AS max_readers, q.activation_procedure AS [procedure], \
         OBJECT_ID(q.activation_procedure) AS procedure_id, q.execute_as_principal_id AS execute_as, \
         q.is_activation_enabled AS is_activation_enabled, q.is_receive_enabled AS is_receive_enabled, \
         q.is_retention_enabled AS is_retention_enabled, q.is_poison_message_handling_enabled AS \
         detects_poison, (SELECT SUM(p.rows) FROM sys.internal_tables AS t WITH (NOLOCK) JOIN sys.partitions \
         AS p WITH (NOLOCK) ON p.object_id = t.object_id WHERE t.parent_object_id = q.object_id AND \
         p.index_id = 1) AS depth, CAST(COALESCE(HAS_PERMS_BY_NAME(QUOTENAME(s.name) + N'.' + \
         QUOTENAME(q.name), N'OBJECT', N'SELECT'), 0) AS bit) AS can_select, CAST(COALESCE(HAS_PERMS_BY_NAME( \
         QUOTENAME(s.name) + N'.' + QUOTENAME(q.name), N'OBJECT', N'RECEIVE'), 0) AS bit) AS can_receive FROM sys.service_queues AS q WITH \
         (NOLOCK) JOIN sys.schemas AS s WITH (NOLOCK) ON s.schema_id = q.schema_id;",
    ),
    (
        "kept",
        "SELECT t.name AS name, SUM(p.rows) AS rows FROM sys.tables AS t WITH (NOLOCK) JOIN sys.partitions AS p \
         WITH (NOLOCK) ON p.object_id = t.object_id WHERE t.schema_id = SCHEMA_ID(N'ssbroker') AND t.name IN \
         (N'dead_letters', N'unsent', N'retries', N'waiters', N'attempts', N'work_items', N'job_queues') AND p.index_id IN (0, 1) \
         GROUP BY t.name;",
    ),
    // The pump touches no queue through a trigger, so a permission on a queue does not count.
    (
        "controllers",
        "SELECT c.securable AS securable, USER_NAME(c.principal) AS principal, c.permission AS permission FROM (SELECT \
         N'SCHEMA::' + QUOTENAME(s.name), s.schema_id, s.principal_id, N'' FROM sys.schemas AS s WITH (NOLOCK) UNION ALL \
         SELECT N'OBJECT::' + QUOTENAME(SCHEMA_NAME(t.schema_id)) + N'.' + QUOTENAME(t.name), t.schema_id, \
         t.principal_id, N'' FROM sys.objects AS t WITH (NOLOCK) WHERE t.principal_id IS NOT NULL UNION ALL SELECT CASE \
         p.class WHEN 3 THEN N'SCHEMA::' + QUOTENAME(SCHEMA_NAME(p.major_id)) ELSE N'OBJECT::' + \
         QUOTENAME(SCHEMA_NAME(o.schema_id)) + N'.' + QUOTENAME(o.name) END, CASE p.class WHEN 3 THEN p.major_id ELSE \
         o.schema_id END, p.grantee_principal_id, p.permission_name COLLATE DATABASE_DEFAULT FROM \
         sys.database_permissions AS p WITH (NOLOCK) LEFT JOIN sys.objects AS o WITH (NOLOCK) ON p.class = 1 AND \
         o.object_id = p.major_id AND o.type <> 'SQ' WHERE p.class IN (1, 3) AND p.type IN ('AL', 'CL', 'TO') AND p.state \
         <> 'D') AS c (securable, schema_id, principal, permission) WHERE SCHEMA_NAME(c.schema_id) IN (N'ssbroker', \
         N'ssbroker_internal', N'ssbroker_watch') AND USER_NAME(c.principal) NOT IN (N'dbo', N'db_owner') AND c.principal \
         NOT IN (SELECT m.member_principal_id FROM sys.database_role_members AS m WITH (NOLOCK) WHERE \
         USER_NAME(m.role_principal_id) = N'db_owner');",
    ),
    (
        "services",
        "SELECT v.service_id AS id, v.name AS name, v.principal_id AS owner, v.service_queue_id AS queue FROM \
         sys.services AS v WITH (NOLOCK);",
    ),
    (
        "offers",
        "SELECT u.service_id AS service, u.service_contract_id AS contract FROM sys.service_contract_usages \
         AS u WITH (NOLOCK);",
    ),
    (
        "contracts",
        "SELECT c.service_contract_id AS id, c.name AS name FROM sys.service_contracts AS c WITH (NOLOCK);",
    ),
    (
        "message_types",
        "SELECT m.message_type_id AS id, m.name AS name FROM sys.service_message_types AS m WITH (NOLOCK);",
    ),
    (
        "routes",
        "SELECT r.name AS name, r.remote_service_name AS service, r.broker_instance AS broker, r.address AS \
         address, r.mirror_address AS mirror, DATEDIFF(minute, GETUTCDATE(), r.lifetime) AS minutes_left \
         FROM sys.routes AS r WITH (NOLOCK);",
    ),
    (
        "bindings",
        "SELECT b.name AS name, b.remote_service_name AS service, b.remote_principal_id AS [user], \
         b.is_anonymous_on AS is_anonymous FROM sys.remote_service_bindings AS b WITH (NOLOCK);",
    ),
    (
        "certificates",
        "SELECT c.name AS name, c.principal_id AS owner, CAST(c.pvt_key_encryption_type AS nvarchar(2)) AS private_key, \
         c.is_active_for_begin_dialog AS is_active, DATEDIFF(hour, GETUTCDATE(), c.expiry_date) AS \
         hours_left, DATEDIFF(hour, GETUTCDATE(), c.start_date) AS hours_to_start FROM sys.certificates AS c \
         WITH (NOLOCK);",
    ),
    (
        "principals",
        "SELECT p.principal_id AS id, p.name AS name, CAST(p.type AS nvarchar(1)) AS kind FROM sys.database_principals AS p \
         WITH (NOLOCK);",
    ),
    (
        "memberships",
        "SELECT m.role_principal_id AS role, m.member_principal_id AS member FROM sys.database_role_members \
         AS m WITH (NOLOCK);",
    ),
    (
        "permissions",
        "SELECT p.class AS class, p.major_id AS [on], p.grantee_principal_id AS [to], p.permission_name AS \
         name, CAST(p.state AS nvarchar(1)) AS state FROM sys.database_permissions AS p WITH (NOLOCK) WHERE \
         p.permission_name IN (N'SEND', N'RECEIVE', N'EXECUTE', N'CONTROL') AND p.class IN (0, 1, 3, 17) OR \
         p.permission_name = N'VIEW DEFINITION' AND p.class = 0 AND p.state = 'D';",
    ),
    (
        "procedures",
        "SELECT p.object_id AS id, p.schema_id AS [schema], COALESCE(p.principal_id, s.principal_id) AS owner \
         FROM sys.procedures AS p WITH (NOLOCK) JOIN sys.schemas AS s WITH (NOLOCK) ON s.schema_id = \
         p.schema_id WHERE p.object_id IN (SELECT OBJECT_ID(q.activation_procedure) FROM sys.service_queues \
         AS q WITH (NOLOCK));",
    ),
    (
        "notifications",
        "SELECT n.name AS name, n.parent_id AS queue, e.type_desc AS event, n.service_name AS service, \
         n.broker_instance AS broker FROM sys.event_notifications AS n WITH (NOLOCK) JOIN sys.events AS e \
         WITH (NOLOCK) ON e.object_id = n.object_id WHERE n.parent_class = 1;",
    ),
    (
        "priorities",
        "SELECT p.name AS name, p.priority AS level FROM sys.conversation_priorities AS p WITH (NOLOCK);",
    ),
    (
        "transports",
        "SELECT e.name AS name, e.state_desc AS state, e.is_message_forwarding_enabled AS forwards FROM \
         sys.service_broker_endpoints AS e WITH (NOLOCK);",
    ),
    // If a conversation has the maximum lifetime, that lifetime shows when it was begun.
    (
        "conversations",
        "SELECT c.service_id AS service, c.service_contract_id AS contract, CAST(c.is_initiator AS bit) AS \
         is_initiator, CAST(c.state AS nvarchar(2)) AS state, c.far_service AS far_service, c.far_broker_instance AS far_broker, \
         COUNT(*) AS count, CAST(MIN(CAST(c.conversation_handle AS nvarchar(36))) AS nvarchar(36)) AS \
         example, SUM(CASE WHEN c.send_sequence = 1 THEN 1 ELSE 0 END) AS sent_once, SUM(CASE WHEN \
         c.security_timestamp = '19000101' THEN 1 ELSE 0 END) AS kept_for_good, COUNT(*) - COUNT(DISTINCT CASE \
         WHEN CONVERT(nchar(36), c.conversation_group_id) LIKE N'55B0C0DE-0004-%' THEN c.conversation_group_id ELSE \
         c.conversation_handle END) AS extra_in_slots, SUM(CASE WHEN CONVERT(nchar(36), \
         c.conversation_group_id) LIKE N'55B0C0DE-0004-%' THEN 1 ELSE 0 END) AS in_pools, DATEDIFF(day, MIN(CASE WHEN \
         c.lifetime > DATEADD(year, 60, GETUTCDATE()) THEN DATEADD(second, -2147483647, c.lifetime) END), \
         GETUTCDATE()) AS days FROM (SELECT TOP (10000) service_id, service_contract_id, is_initiator, state, \
         far_service, far_broker_instance, conversation_handle, conversation_group_id, send_sequence, security_timestamp, lifetime \
         FROM sys.conversation_endpoints WITH (NOLOCK)) AS c GROUP BY c.service_id, c.service_contract_id, \
         c.is_initiator, c.state, c.far_service, c.far_broker_instance;",
    ),
    (
        "held",
        "SELECT h.to_service_name AS to_service, h.to_broker_instance AS to_broker, h.from_service_name AS \
         from_service, h.service_contract_name AS contract, h.transmission_status AS status, COUNT(*) AS \
         count, COUNT(DISTINCT h.conversation_handle) AS conversations, \
         MIN(CAST(h.conversation_handle AS nvarchar(36))) AS example, DATEDIFF(second, MIN(h.enqueue_time), \
         GETUTCDATE()) AS seconds FROM (SELECT TOP (2000) to_service_name, to_broker_instance, \
         from_service_name, service_contract_name, transmission_status, conversation_handle, enqueue_time \
         FROM sys.transmission_queue WITH (NOLOCK)) AS h GROUP BY h.to_service_name, h.to_broker_instance, \
         h.from_service_name, h.service_contract_name, h.transmission_status;",
    ),
];

/// The queries that need VIEW SERVER STATE, in the same form as `CATALOG`.
pub(crate) const SERVER_STATE: &[(&str, &str)] = &[
    // `last_activated_time` is in UTC.
    (
        "monitors",
        "SELECT m.queue_id AS queue, m.state AS state, m.tasks_waiting AS waiting, DATEDIFF_BIG(second, \
         m.last_activated_time, GETUTCDATE()) AS activated_seconds, (SELECT COUNT(*) FROM \
         sys.dm_broker_activated_tasks AS t WITH (NOLOCK) WHERE t.queue_id = m.queue_id AND t.database_id = \
         m.database_id) AS tasks FROM sys.dm_broker_queue_monitors AS m WITH (NOLOCK) WHERE m.database_id = \
         DB_ID();",
    ),
    (
        "waits",
        "SELECT w.wait_type AS name, w.waiting_tasks_count AS count, w.wait_time_ms AS milliseconds FROM \
         sys.dm_os_wait_stats AS w WITH (NOLOCK) WHERE w.wait_type LIKE N'BROKER[_]%';",
    ),
];

/// Routes for messages that come from other servers.
pub(crate) const INCOMING_ROUTES: &str = "SELECT r.name AS name, r.remote_service_name AS service, \
     r.broker_instance AS broker, r.address AS address, r.mirror_address AS mirror, DATEDIFF(minute, \
     GETUTCDATE(), r.lifetime) AS minutes_left FROM msdb.sys.routes AS r WITH (NOLOCK);";

/// The certificate of the Service Broker endpoint.
pub(crate) const TRANSPORT_CERTIFICATES: &str = "SELECT e.name AS endpoint, c.name AS name, DATEDIFF_BIG(second, \
     GETUTCDATE(), c.expiry_date) AS seconds_left FROM sys.service_broker_endpoints AS e WITH (NOLOCK) LEFT JOIN \
     master.sys.certificates AS c WITH (NOLOCK) ON c.certificate_id = e.certificate_id WHERE e.certificate_id > 0;";

/// The incoming conversations whose last transmission has failed. That includes acknowledgements, which have no row in
/// the transmission queue.
pub(crate) const FAILED_RETURNS: &str = "SELECT c.service_id AS service, c.far_service AS far_service, \
     c.far_broker_instance AS far_broker, c.status AS status, COUNT(*) AS count FROM (SELECT TOP (10000) service_id, \
     far_service, far_broker_instance, CAST(GET_TRANSMISSION_STATUS(conversation_handle) AS nvarchar(4000)) AS status \
     FROM sys.conversation_endpoints WITH (NOLOCK) WHERE is_initiator = 0 AND far_broker_instance IS NOT NULL) AS c \
     WHERE c.status <> N'' GROUP BY c.service_id, c.far_service, c.far_broker_instance, c.status;";

/// The working dialogs of the pump that name no broker instance, in the groups of the part `conversations`.
pub(crate) const PUMP_DIALOGS: &str = "SELECT e.service_id AS service, e.service_contract_id AS contract, \
     e.far_service AS far_service, e.far_broker_instance AS far_broker, SUM(CAST(d.is_retired AS int)) AS retired FROM \
     [ssbroker_internal].[dialogs] AS d WITH (NOLOCK) JOIN sys.conversation_endpoints AS e WITH (NOLOCK) ON \
     e.conversation_handle = d.conversation_handle WHERE e.state = 'CO' AND d.broker_instance IS NULL GROUP BY \
     e.service_id, e.service_contract_id, e.far_service, e.far_broker_instance;";

/// The services of another database, one row for each of their contracts. Without a final semicolon, so that
/// several can be joined by UNION ALL.
pub(crate) fn services_in(id: i32, database: &str) -> String {
    let sys = format!("{}.sys", quote(database));
    format!(
        "SELECT {id} AS [database], v.name AS service, c.name AS contract FROM {sys}.services AS v WITH (NOLOCK) \
         LEFT JOIN {sys}.service_contract_usages AS u WITH (NOLOCK) ON u.service_id = v.service_id LEFT JOIN \
         {sys}.service_contracts AS c WITH (NOLOCK) ON c.service_contract_id = u.service_contract_id WHERE \
         v.service_id > 65535"
    )
}

/// A summary of a queue's first messages in one row. It reads `more` messages beyond the usual number. Without a final
/// semicolon.
pub(crate) fn contents(id: i32, queue: &str, more: i64) -> String {
    let limit = i64::from(QUEUED_MESSAGES) + more;
    format!(
        "SELECT {id} AS queue, COUNT(m.status) AS seen, SUM(CASE WHEN m.status = 1 THEN 1 ELSE 0 END) AS ready, \
         SUM(CASE WHEN m.status IN (0, 3) THEN 1 ELSE 0 END) AS retained, COUNT(DISTINCT m.conversation_group_id) \
         AS groups, SUM(CASE WHEN m.message_type_name = N'http://schemas.microsoft.com/SQL/ServiceBroker/Error' \
         THEN 1 ELSE 0 END) AS errors, SUM(CASE WHEN m.message_type_name = \
         N'http://schemas.microsoft.com/SQL/Notifications/EventNotification' THEN 1 ELSE 0 END) AS events, \
         DATEDIFF(second, MIN(CASE WHEN m.status = 1 THEN m.message_enqueue_time END), GETUTCDATE()) AS seconds, \
         DATEDIFF(second, MIN(CASE WHEN m.status = 1 AND m.message_type_name <> \
         N'http://schemas.microsoft.com/SQL/ServiceBroker/Error' THEN m.message_enqueue_time END), GETUTCDATE()) \
         AS seconds_without_errors \
         FROM (SELECT TOP ({limit}) status, conversation_group_id, message_type_name, \
         message_enqueue_time FROM {queue} WITH (NOLOCK)) AS m"
    )
}

/// Counts the application's messages among a queue's first ones, by the kind of conversation that they belong
/// to. Without a final semicolon.
pub(crate) fn backlogs(queue: &str) -> String {
    format!(
        "SELECT c.service_id AS service, CAST(c.is_initiator AS bit) AS is_initiator, CAST(c.state AS nvarchar(2)) AS state, \
         c.far_service AS far_service, COUNT(*) AS messages FROM (SELECT TOP ({QUEUED_MESSAGES}) \
         conversation_handle FROM {queue} WITH (NOLOCK) WHERE status = 1 AND {IS_USER_MESSAGE}) AS m JOIN \
         sys.conversation_endpoints AS c WITH (NOLOCK) ON c.conversation_handle = m.conversation_handle GROUP BY \
         c.service_id, c.is_initiator, c.state, c.far_service"
    )
}

/// The first messages of a queue that have failed and hold up their conversations, each with the number of all such
/// messages. Without a final semicolon.
///
/// A message that is being tried again is not visible in the queue. It counts if it has failed in the last minute and
/// later messages are waiting.
pub(crate) fn blockers(id: i32, queue: &str, limit: u32) -> String {
    format!(
        "SELECT TOP ({limit}) {id} AS queue, COUNT(*) OVER () AS total, \
         CONVERT(nvarchar(36), a.conversation_handle) AS conversation, \
         a.message_sequence_number AS sequence, a.attempts AS attempts, a.last_reason AS reason, SUM(CASE WHEN \
         m.message_sequence_number > a.message_sequence_number THEN 1 ELSE 0 END) AS behind FROM {queue} AS m WITH \
         (NOLOCK) JOIN [ssbroker].[attempts] AS a WITH (NOLOCK) ON a.conversation_handle = m.conversation_handle WHERE \
         m.status = 1 AND m.message_sequence_number >= a.message_sequence_number AND a.last_reason IS NOT NULL GROUP BY \
         a.conversation_handle, a.message_sequence_number, a.attempts, a.last_reason, a.last_attempt HAVING \
         MIN(m.message_sequence_number) = a.message_sequence_number OR (MIN(m.message_sequence_number) = \
         a.message_sequence_number + 1 AND a.last_attempt > DATEADD(second, -60, SYSUTCDATETIME()))"
    )
}

/// Before version 6, `dead_letter_state` counted only this many rows. So did the snapshots of those versions.
pub(crate) const FORMER_DEAD_LETTER_LIMIT: i64 = 1_000;

/// The one count of each queue's dead letters, without requeued ones, cancelled jobs and late replies. The procedure
/// `dead_letter_state` returns the same to a login that may not read the table.
pub(crate) fn count_dead_letters(table: &str) -> String {
    template!("sql/count_dead_letters.sql", late_reply = super::LATE_REPLY).fill(&[("table", table)])
}

/// Counts the dead letters in the table, unless that shows the login less than the procedure does.
pub(crate) fn dead_letters() -> String {
    format!(
        "IF HAS_PERMS_BY_NAME(N'ssbroker_internal.dead_letter_state', N'OBJECT', N'EXECUTE') = 1 AND \
         (IS_MEMBER(N'ssbroker_consumer') = 1 OR ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', \
         N'SELECT'), 0) = 0) EXEC [ssbroker_internal].[dead_letter_state]; ELSE {}",
        count_dead_letters("[ssbroker].[dead_letters]")
    )
}

/// One result set for each of the queues, whose names are quoted. It has a row with `queue` if a consumer is recorded
/// as its reader. Without the pump there is no result set.
pub(crate) fn queues_with_consumer<'a>(database: &str, queues: impl Iterator<Item = &'a str>) -> String {
    let procedure = format!("{}.[ssbroker_internal].[has_consumer]", quote(database));
    let check = |queue: &str| {
        let queue = quoted_text(queue);
        format!(
            "EXEC {procedure} {queue}, @has_consumer OUTPUT;\nSELECT {queue} AS queue WHERE @has_consumer = 1;\n"
        )
    };
    let checks: String = queues.map(check).collect();

    let is_permitted = format!("HAS_PERMS_BY_NAME({}, N'OBJECT', N'EXECUTE') = 1", quoted_text(&procedure));
    format!("IF {is_permitted}\nBEGIN\nDECLARE @has_consumer bit;\n{checks}END;")
}

/// The indexes of ssbroker's tables in a database.
pub(crate) fn indexes(database: &str) -> String {
    template!("sql/indexes.sql").fill(&[("database", &quote(database))])
}

/// The parts that the activator reads once for all queues of a database, which need not be the connection's own.
pub(crate) fn of_database(database: &str) -> [(&'static str, String); 11] {
    let name = quoted_text(database);
    let updateability = format!("CAST(DATABASEPROPERTYEX({name}, N'Updateability') AS nvarchar(60))");
    let server = format!(
        "SELECT CAST(CASE {updateability} WHEN N'READ_ONLY' THEN 1 ELSE 0 END AS bit) AS is_read_only;"
    );
    let mode = format!(
        "SELECT user_access_desc AS access, is_read_only FROM sys.databases WITH (NOLOCK) WHERE database_id = DB_ID({name});"
    );
    let services = format!(
        "SELECT service_id AS id, name, principal_id AS owner, service_queue_id AS queue FROM {}.sys.services WITH (NOLOCK);",
        quote(database)
    );

    [
        ("server", server),
        ("databases", mode),
        ("services", services),
        ("installed", setup_tables::installed_versions(Some(database))),
        ("indexes", indexes(database)),
        catalog_part_in(database, "routes"),
        catalog_part_in(database, "bindings"),
        catalog_part_in(database, "certificates"),
        catalog_part_in(database, "held"),
        ("transport_certificates", TRANSPORT_CERTIFICATES.to_owned()),
        // This comes last, because it returns no result set without the permission.
        ("overdue", super::watches::overdue(database)),
    ]
}

/// A part of [`CATALOG`] that reads a single view, for any database.
fn catalog_part_in(database: &str, part: &'static str) -> (&'static str, String) {
    let (_, text) = CATALOG.iter().find(|(name, _)| *name == part).expect("the catalog has this part");
    (part, text.replacen("FROM sys.", &format!("FROM {}.sys.", quote(database)), 1))
}

/// The retries that are due, counted for each queue. Rows in flight are locked and left out.
pub(crate) const DUE_RETRIES: &str = "SELECT queue_name AS queue, COUNT_BIG(*) AS count, DATEDIFF_BIG(second, \
     MIN(due), SYSUTCDATETIME()) AS seconds FROM [ssbroker].[retries] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) \
     WHERE due <= SYSUTCDATETIME() GROUP BY queue_name;";

/// The sessions of the server that wait for a lock, that block another session, or whose changes to a database
/// have been uncommitted for five seconds. Without a database, changes to any database count. It needs VIEW SERVER
/// STATE.
///
/// A transaction's age counts from its first write, so time spent in an empty `WAITFOR (RECEIVE ..)` is left
/// out. It is measured against the start of this request, which is in the same time zone.
pub(crate) fn sessions(database: Option<&str>) -> Statement<'_> {
    Statement::look(
        "SELECT TOP (1000) s.session_id AS id, s.login_name AS login, s.host_name AS host, s.program_name AS \
         program, CAST(CASE WHEN r.database_id = DB_ID(@database) THEN 1 ELSE 0 END AS bit) AS runs_here, \
         r.command AS command, CASE WHEN r.wait_resource NOT LIKE N'APPLICATION%' OR r.wait_type IS NULL THEN r.wait_type \
         WHEN NOT EXISTS (SELECT 1 FROM sys.dm_tran_locks AS l WITH (NOLOCK) WHERE l.request_session_id = r.session_id AND \
         l.request_status <> N'GRANT' AND l.resource_description LIKE N'%ssbroker.setup%') THEN r.wait_type \
         END AS wait, r.wait_time / 1000 AS wait_seconds, \
         NULLIF(r.blocking_session_id, 0) AS blocked_by, t.transaction_id AS [transaction], DATEDIFF(second, \
         d.database_transaction_begin_time, o.start_time) AS uncommitted_seconds FROM sys.dm_exec_sessions AS s \
         WITH (NOLOCK) JOIN sys.dm_exec_requests AS o WITH (NOLOCK) ON o.session_id = @@SPID LEFT JOIN \
         sys.dm_exec_requests AS r WITH (NOLOCK) ON r.session_id = s.session_id LEFT JOIN \
         sys.dm_tran_session_transactions AS t WITH (NOLOCK) ON t.session_id = s.session_id LEFT JOIN \
         sys.dm_tran_database_transactions AS d WITH (NOLOCK) ON d.transaction_id = t.transaction_id AND \
         (@database IS NULL OR d.database_id = DB_ID(@database)) WHERE s.session_id <> @@SPID AND (r.blocking_session_id <> 0 OR \
         DATEDIFF(second, d.database_transaction_begin_time, o.start_time) >= 5 OR s.session_id IN (SELECT \
         b.blocking_session_id FROM sys.dm_exec_requests AS b WITH (NOLOCK))) ORDER BY \
         COALESCE(r.blocking_session_id, 0), s.session_id;",
    )
    .bind("@database", "nvarchar(128)", super::inspect::optional_text(database))
}

/// Which session works on which queue of a database: it holds a write lock on the queue or its internal table,
/// waits for a lock on one of them, or runs the queue's activation procedure. It needs VIEW SERVER STATE.
pub(crate) fn queue_sessions(database: &str) -> Statement<'_> {
    let sys = format!("{}.sys", quote(database));
    Statement::look(format!(
        "SELECT q.object_id AS queue, l.request_session_id AS [session], CAST(CASE WHEN l.request_status = \
         N'GRANT' THEN 1 ELSE 0 END AS bit) AS holds_lock FROM sys.dm_tran_locks AS l WITH (NOLOCK) LEFT JOIN \
         {sys}.internal_tables AS t WITH (NOLOCK) ON t.object_id = l.resource_associated_entity_id JOIN \
         {sys}.service_queues AS q WITH (NOLOCK) ON q.object_id = COALESCE(t.parent_object_id, \
         l.resource_associated_entity_id) WHERE l.resource_type = N'OBJECT' AND l.resource_database_id = \
         DB_ID(@database) AND (l.request_status <> N'GRANT' OR l.request_mode IN (N'IX', N'SIX', N'X')) UNION \
         SELECT a.queue_id, a.spid, CAST(0 AS bit) FROM sys.dm_broker_activated_tasks AS a WITH (NOLOCK) WHERE \
         a.database_id = DB_ID(@database);"
    ))
    .bind("@database", "nvarchar(128)", Argument::Text(database))
}

/// One conversation with its transmission status. One row, or none if there is no such conversation.
pub(crate) fn conversation(handle: ConversationHandle) -> Statement<'static> {
    Statement::look_in_english(
        "SELECT CAST(c.conversation_handle AS nvarchar(36)) AS handle, c.service_id AS service, \
         CAST(c.is_initiator AS bit) AS is_initiator, CAST(c.state AS nvarchar(2)) AS state, c.far_service AS far_service, \
         c.far_broker_instance AS far_broker, c.send_sequence AS sent, c.receive_sequence AS received, \
         DATEDIFF(minute, GETUTCDATE(), c.lifetime) AS minutes_left, \
         GET_TRANSMISSION_STATUS(c.conversation_handle) AS status FROM sys.conversation_endpoints AS c WITH \
         (NOLOCK) WHERE c.conversation_handle = @conversation;",
    )
    .bind_handle("@conversation", handle)
}

/// How many unread messages of the application a conversation has in its queue. One row.
pub(crate) fn conversation_backlog(queue: &str, handle: ConversationHandle) -> Statement<'static> {
    Statement::look(format!(
        "SELECT COUNT(*) AS messages FROM {queue} WITH (NOLOCK) WHERE conversation_handle = @conversation AND \
         status = 1 AND {IS_USER_MESSAGE};"
    ))
    .bind_handle("@conversation", handle)
}
