//! Reads tables and watches from the server.

use super::definition::{Capture, Names, Operation, Subscriber, Watch};
use super::filter::Filter;
use super::shape::{Column, Key, Shape};
use super::stored::Stored;
use crate::cli::exit::CliError;
use crate::client::{Broker, Error, ResultSet, Results, Row};

const DATABASE: &str = "SELECT CAST(ISNULL(IS_MEMBER(N'db_owner'), 0) AS bit) AS is_owner, is_broker_enabled,
    CAST(ISNULL(OBJECT_ID(N'ssbroker_internal.watched_columns', N'U'), 0) AS bit) AS has_watches,
    CAST((SELECT COUNT(*) FROM sys.configurations WHERE name = N'nested triggers' AND CAST(value_in_use AS int) = 0) AS bit)
        AS lacks_nested_triggers
    FROM sys.databases WHERE database_id = DB_ID();";

/// The table `@P1`, its columns, and the columns of its unique indexes with the primary key first.
const TABLE: &str = "DECLARE @id int = OBJECT_ID(@P1);
    SELECT SCHEMA_NAME(schema_id) AS schema_name, name, is_memory_optimized,
        CAST((SELECT COUNT(*) FROM sys.security_predicates AS p JOIN sys.security_policies AS y ON y.object_id = p.object_id
            WHERE p.target_object_id = @id AND p.predicate_type = 0 AND y.is_enabled = 1) AS bit) AS has_row_security,
        CAST((SELECT COUNT(*) FROM sys.partitions WHERE object_id = @id AND partition_number > 1) AS bit) AS is_partitioned
    FROM sys.tables WHERE object_id = @id;
    SELECT column_id, name, TYPE_NAME(CASE WHEN user_type_id < 256 OR system_type_id = 240 THEN user_type_id ELSE system_type_id END)
        AS type, CAST(max_length AS int) AS max_length, CAST(precision AS int) AS digits, CAST(scale AS int) AS scale,
        collation_name, is_nullable, is_hidden, CAST(ISNULL(encryption_type, 0) AS bit) AS is_encrypted,
        CAST(CASE WHEN is_computed = 0 THEN 0 WHEN COLUMNPROPERTY(@id, name, 'IsDeterministic') = 0
            OR COLUMNPROPERTY(@id, name, 'UserDataAccess') = 1 THEN 1 ELSE 0 END AS bit) AS is_volatile
    FROM sys.columns WHERE object_id = @id ORDER BY column_id;
    SELECT i.index_id, i.is_primary_key, COL_NAME(@id, c.column_id) AS name, c.is_descending_key
    FROM sys.indexes AS i JOIN sys.index_columns AS c ON c.object_id = i.object_id AND c.index_id = i.index_id
    WHERE i.object_id = @id AND i.is_unique = 1 AND i.has_filter = 0 AND i.is_disabled = 0 AND c.key_ordinal > 0
    ORDER BY i.is_primary_key DESC, i.index_id, c.key_ordinal;
    SELECT DISTINCT t.name FROM sys.triggers AS t JOIN sys.trigger_events AS e ON e.object_id = t.object_id
    WHERE t.parent_id = @id AND t.is_instead_of_trigger = 0 AND t.name NOT LIKE N'ssbroker[_]watch[_]%' AND e.is_last = 0
        AND t.name NOT LIKE N'ssbroker[_]cascade[_][0-9]%'
        AND EXISTS (SELECT 1 FROM sys.triggers AS f JOIN sys.trigger_events AS o ON o.object_id = f.object_id
            WHERE f.parent_id = @id AND o.type = e.type AND o.is_first = 1 AND f.name <> N'ssbroker_watch_' + @P2);";

/// The watch `@P1`, its columns, its tables and its subscribers. In version 1, only a trigger shows where a renamed
/// table is now.
const WATCH: &str = "DECLARE @named int, @bound int, @trigger int, @has_queue bit = 1;
    SELECT * FROM [ssbroker_internal].[watches] WHERE name = @P1;
    SELECT * FROM [ssbroker_internal].[watched_columns] WHERE watch_name = @P1;
    SELECT @trigger = object_id, @bound = parent_id FROM sys.triggers WHERE name = N'ssbroker_watch_' + @P1;
    SELECT @named = OBJECT_ID(QUOTENAME(schema_name) + N'.' + QUOTENAME(table_name), N'U')
    FROM [ssbroker_internal].[watches] WHERE name = @P1;
    IF OBJECT_ID(N'ssbroker_internal.watched_tables') IS NOT NULL
        SELECT @bound = bound_id FROM [ssbroker_internal].[watched_tables] WHERE name = @P1;
    IF OBJECT_ID(N'ssbroker_internal.queueless_watches') IS NOT NULL
        SELECT @has_queue = 0 FROM [ssbroker_internal].[queueless_watches] WHERE name = @P1;
    SELECT OBJECT_SCHEMA_NAME(ISNULL(@named, @bound)) AS schema_name, OBJECT_NAME(ISNULL(@named, @bound)) AS table_name,
        OBJECT_SCHEMA_NAME(@bound) AS captured_schema, OBJECT_NAME(@bound) AS captured_table, @trigger AS trigger_id,
        @has_queue AS has_queue;
    IF OBJECT_ID(N'ssbroker_internal.subscribers') IS NOT NULL
        SELECT name, queue_name FROM [ssbroker_internal].[subscribers] WHERE watch_name = @P1 ORDER BY name;";

/// Selects the name `@P1` as spelled by a watch's queue or procedure, and whether it names a subscriber's queue.
const LEFT_OVER: &str = "DECLARE @is_subscriber bit = 0; IF OBJECT_ID(N'ssbroker_internal.subscribers') IS NOT NULL
        SELECT @is_subscriber = 1 FROM [ssbroker_internal].[subscribers] WHERE queue_name = @P1;
    SELECT ISNULL(OBJECT_NAME(OBJECT_ID(N'ssbroker_watch.' + QUOTENAME(@P1), N'SQ')),
        SUBSTRING(OBJECT_NAME(OBJECT_ID(N'ssbroker_internal.' + QUOTENAME(N'read:' + @P1), N'P')), 6, 128)), @is_subscriber;";

/// What the commands need to know about the database.
pub(super) struct Database {
    /// Whether the list of watches exists, in any version.
    pub(super) has_watches: bool,
    pub(super) is_broker_enabled: bool,
    pub(super) lacks_nested_triggers: bool,
}

/// Also checks the permission, because the server hides the objects of watches from other logins.
pub(super) async fn database(broker: &Broker) -> Result<Database, CliError> {
    let results = broker.execute(DATABASE, &[]).await?;
    let is = |column: &str| results.first_row().map_or(Ok(false), |row| row.get::<bool>(column));
    if !is("is_owner")? {
        return Err(CliError::refused(
            "managing watches needs membership in the role db_owner of this database",
        ));
    }
    Ok(Database {
        has_watches: is("has_watches")?,
        is_broker_enabled: is("is_broker_enabled")?,
        lacks_nested_triggers: is("lacks_nested_triggers")?,
    })
}

pub(super) fn rows(results: &Results, set: usize) -> &[Row] {
    results.sets().get(set).map_or(&[][..], ResultSet::rows)
}

/// The table with this quoted name, as the watch `watch` sees it.
pub(super) async fn shape(broker: &Broker, table: &str, watch: &str) -> Result<Option<Shape>, Error> {
    let results = broker.execute(TABLE, &[table.into(), watch.into()]).await?;
    let rows = |set: usize| rows(&results, set);
    let Some(table) = rows(0).first() else { return Ok(None) };

    let mut keys: Vec<(i32, Key)> = Vec::new();
    for row in rows(2) {
        let index = row.get("index_id")?;
        let part = (row.get("name")?, row.get("is_descending_key")?);
        match keys.last_mut() {
            Some((last, key)) if *last == index => key.parts.push(part),
            _ => keys.push((index, Key { is_primary: row.get("is_primary_key")?, parts: vec![part] })),
        }
    }

    Ok(Some(Shape {
        schema: table.get("schema_name")?,
        name: table.get("name")?,
        is_memory_optimized: table.get::<Option<bool>>("is_memory_optimized")?.unwrap_or(false),
        has_row_security: table.get("has_row_security")?,
        is_partitioned: table.get("is_partitioned")?,
        columns: rows(1).iter().map(column).collect::<Result<_, _>>()?,
        keys: keys.into_iter().map(|(_, key)| key).collect(),
        earlier_triggers: rows(3).iter().map(|row| row.get("name")).collect::<Result<_, _>>()?,
    }))
}

fn column(row: &Row) -> Result<Column, Error> {
    Ok(Column {
        id: row.get("column_id")?,
        name: row.get("name")?,
        type_name: row.get("type")?,
        max_length: row.get("max_length")?,
        digits: row.get("digits")?,
        scale: row.get("scale")?,
        collation: row.get("collation_name")?,
        is_nullable: row.get("is_nullable")?,
        is_hidden: row.get::<Option<bool>>("is_hidden")?.unwrap_or(false),
        is_encrypted: row.get("is_encrypted")?,
        is_volatile: row.get("is_volatile")?,
    })
}

/// The stored watch with this name. Names are compared in the same way as table names.
pub(super) async fn watch(
    broker: &Broker,
    database: &Database,
    name: &str,
) -> Result<Option<Stored>, CliError> {
    if !database.has_watches {
        return Ok(None);
    }

    let results = broker.execute(WATCH, &[name.into()]).await?;
    let (Some(row), Some(tables)) = (rows(&results, 0).first(), rows(&results, 2).first()) else {
        return Ok(None);
    };

    // The tables of version 1 lack some columns, and its rows have NULL in them.
    let newer = |row: &Row, column: &str| row.get::<Option<bool>>(column).ok().flatten();
    let mut sent = Vec::new();
    let mut changed = Vec::new();
    let mut column_ids = Vec::new();
    let mut columns = rows(&results, 1).to_vec();
    columns.sort_by_key(|column| column.get::<i32>("column_id").ok());
    for column in &columns {
        let name: String = column.get("column_name")?;
        sent.extend(newer(column, "is_sent").unwrap_or(true).then(|| name.clone()));
        changed.extend(newer(column, "is_compared").unwrap_or(false).then(|| name.clone()));
        column_ids.extend(column.get::<i32>("column_id").ok().map(|id| (name, id)));
    }
    let filter = row.get::<String>("row_filter").ok().filter(|_| !column_ids.is_empty());

    let named = |schema: &str, table: &str| {
        Ok::<_, Error>(tables.get::<Option<String>>(schema)?.zip(tables.get::<Option<String>>(table)?))
    };
    let present = named("schema_name", "table_name")?;
    let has_table = present.is_some();
    let stored_name: (String, String) = (row.get("schema_name")?, row.get("table_name")?);
    let is_renamed = present.as_ref().is_some_and(|present| *present != stored_name);
    let (schema, table) = present.unwrap_or(stored_name);

    let letters: String = row.get("operations")?;
    let is_trigger = row.get::<String>("capture")? == Capture::Trigger.word();
    let subscriber =
        |row: &Row| Ok(Subscriber { name: row.get("name")?, queue_name: row.get("queue_name")? });
    let watch = Watch {
        name: row.get("name")?,
        schema,
        table,
        capture: if is_trigger { Capture::Trigger } else { Capture::Tracking },
        operations: Operation::ALL.into_iter().filter(|each| letters.contains(each.letter())).collect(),
        columns: (!row.get::<bool>("has_all_columns")?).then(|| sent.clone()),
        key: row.get("key_column")?,
        filter: filter.as_deref().map(Filter::parse_stored).transpose().map_err(CliError::failed)?,
        changed,
        has_queue: tables.get("has_queue")?,
        subscribers: rows(&results, 3).iter().map(subscriber).collect::<Result<_, Error>>()?,
    };

    let has_trigger = tables.get::<Option<i32>>("trigger_id")?.is_some();
    let captured = named("captured_schema", "captured_table")?;
    Ok(Some(Stored { watch, has_table, is_renamed, captured, has_trigger, sent, column_ids }))
}

/// The names of all watches.
pub(super) async fn names(broker: &Broker) -> Result<Vec<String>, Error> {
    let results =
        broker.execute("SELECT name FROM [ssbroker_internal].[watches] ORDER BY name;", &[]).await?;
    rows(&results, 0).iter().map(|row| row.get(0)).collect()
}

/// The name of a watch that has left objects behind when its row was deleted.
pub(super) async fn orphan(broker: &Broker, name: &str) -> Result<Option<String>, CliError> {
    let results = broker.execute(LEFT_OVER, &[name.into()]).await?;
    let Some(row) = results.first_row() else { return Ok(None) };
    if row.get::<bool>(1)? {
        return Err(CliError::failed(format!(
            "there is no watch {name}, but a subscriber has a queue with that name; `ssbroker watch unsubscribe WATCH SUBSCRIBER` removes it"
        )));
    }
    Ok(row.get(0)?)
}

/// The rows of a table that meet a condition. Without one, the server's count is enough.
pub(super) async fn row_count(broker: &Broker, table: &str, condition: Option<&str>) -> Result<i64, Error> {
    let results = match condition {
        Some(condition) => {
            broker
                .batch(&format!("SELECT COUNT_BIG(*) FROM {table} WITH (NOLOCK) WHERE {condition};"))
                .await?
        }
        None => {
            // As `ssbroker_internal.estimated_rows`, which a dry run may not find.
            let count = "SELECT ISNULL(SUM(p.row_count), 0) FROM (SELECT MAX(rows) AS row_count FROM sys.partitions WITH (NOLOCK)
                WHERE object_id = OBJECT_ID(@P1) AND index_id IN (0, 1) GROUP BY partition_number) AS p;";
            broker.execute(count, &[table.into()]).await?
        }
    };
    results.first_row().map_or(Ok(0), |row| row.get(0))
}

/// The events that removing a queue deletes: those in it, in the log and in the transmission queue.
pub(super) async fn unread_events(broker: &Broker, names: &Names) -> Result<i64, Error> {
    let sql = format!(
        "DECLARE @queued bigint = 0; IF OBJECT_ID(@P1, N'SQ') IS NOT NULL
            SELECT @queued = COUNT_BIG(*) FROM {} WITH (NOLOCK) WHERE status = 1 AND message_type_name = N'DEFAULT';
        SELECT @queued
            + (SELECT COUNT_BIG(*) FROM [ssbroker_internal].[outgoing] WITH (NOLOCK) WHERE to_service_name = @P2 AND lane >= 0)
            + (SELECT COUNT_BIG(*) FROM sys.transmission_queue WITH (NOLOCK)
                WHERE to_service_name = @P2 AND message_type_name = N'DEFAULT');",
        names.queue
    );
    let results = broker.execute(&sql, &[names.queue.as_str().into(), names.service.as_str().into()]).await?;
    results.first_row().map_or(Ok(0), |row| row.get(0))
}
