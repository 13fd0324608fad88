-- Creates or updates a watch, which puts the changes of a table on a queue. Run it as a member of db_owner.
-- It takes effect completely or not at all. It stops if an open transaction holds the table for five seconds, because
-- writers would queue up behind it. If nothing has changed, it takes no lock on the table and sends nothing.
SET ANSI_NULLS ON;
SET QUOTED_IDENTIFIER ON;
GO
SET NOCOUNT ON;
SET LOCK_TIMEOUT 5000;
-- Outside TRY, the script would go on after a lock timeout.
BEGIN TRY
    EXEC [ssbroker_internal].[check_hidden_rows] {{ name|text }}, @is_forced = 1;
END TRY
BEGIN CATCH
    THROW;
END CATCH;
{{ assess(true) }}
IF @is_intact = 1
BEGIN
{% if is_tracking and repair == "never" %}
    UPDATE [ssbroker_internal].[watches]
    SET accepts_hidden_rows = 1
    WHERE name = @name AND has_hidden_rows = 1;
{% endif %}
    UPDATE [ssbroker_internal].[watches]
    SET last_repair = NULL, reloaded = NULL
    WHERE name = @name AND (last_repair >= 0 OR reloaded IS NOT NULL);
    EXEC [ssbroker].[resume_watches];
    SET LOCK_TIMEOUT -1;
    RETURN;
END;
{{ begin_settings() }}
DECLARE @tracks_table bit = 0, @tracks_database bit = 0;
BEGIN TRY
{% if is_tracking %}
    -- These steps must be committed before the watch starts. The CATCH block undoes them.
    IF NOT EXISTS (SELECT 1 FROM sys.change_tracking_databases WHERE database_id = DB_ID())
    BEGIN
        ALTER DATABASE CURRENT SET CHANGE_TRACKING = ON (CHANGE_RETENTION = 2 DAYS, AUTO_CLEANUP = ON);
        SET @tracks_database = 1;
    END;
    IF NOT EXISTS (SELECT 1 FROM sys.change_tracking_tables WHERE object_id = @id)
    BEGIN
        ALTER TABLE {{ table|sql }} ENABLE CHANGE_TRACKING;
        SET @tracks_table = 1;
    END;
    DECLARE @begin_version bigint = (SELECT begin_version FROM sys.change_tracking_tables WHERE object_id = @id);
    EXEC [ssbroker_internal].[advance_version] @begin_version;
{% endif %}
    BEGIN TRANSACTION;
    EXEC [ssbroker_internal].[begin_change] @name, @id, {{ capture|text }}, {{ operations|text }},
        {{ key_column|sql }}, {{ has_all_columns }}, @filter, @tracks_table, @tracks_database,
        @level OUTPUT, @reason OUTPUT, {{ has_queue }};
    {{ with_column_level() }}

    DELETE FROM [ssbroker_internal].[watched_columns] WHERE watch_name = @name;
    INSERT INTO [ssbroker_internal].[watched_columns]
        (watch_name, column_name, column_id, system_type_id, max_length, digits, scale, collation_name,
        is_sent, is_key, is_order, is_filtered, is_compared)
    SELECT @name, c.name, c.column_id, c.system_type_id, c.max_length, c.precision, c.scale,
        CASE WHEN v.details IS NOT NULL THEN c.collation_name END,
        v.is_sent, v.is_key, v.is_order, v.is_filtered, v.is_compared
    FROM @columns AS v
    JOIN sys.columns AS c ON c.object_id = @id AND c.name = v.name COLLATE CATALOG_DEFAULT;
    IF @@ROWCOUNT <> {{ column_rows|length }}
        THROW 50000, N'The columns of the table have changed since this script was written. Write it again.', 1;
{% if not has_queue %}
    -- The watch has no queue of its own. Events that the pump has yet to copy stay for the subscribers.
    EXEC [ssbroker_internal].[create_queue] @name, @only_user = 1;
    DECLARE @queues TABLE (name nvarchar(100) NOT NULL);
    INSERT INTO @queues VALUES (@name);
{{ nested(drop_queues(), 1) }}
    DELETE FROM [ssbroker_internal].[outgoing] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
    WHERE to_service_name = {{ names.service|text }}
        AND (is_copied = 1
            OR hold_id <> 0
            OR NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[subscribers] WHERE watch_name = @name));
    DELETE FROM [ssbroker_internal].[held_lanes] WHERE to_service_name = {{ names.service|text }};
{% endif %}

    DECLARE @queue nvarchar(100);
    DECLARE queues CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT name
        FROM [ssbroker_internal].[watch_queues]
        WHERE watch_name = @name;
    OPEN queues;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM queues INTO @queue;
        IF @@FETCH_STATUS <> 0 BREAK;
        EXEC [ssbroker_internal].[create_queue] @queue;
    END;
    DEALLOCATE queues;

    ALTER ROLE [ssbroker_capture] ADD MEMBER {{ names.user|name }};
{% if is_upgrade %}
    -- An upgrade keeps an administrator's denial.
    IF NOT EXISTS (SELECT 1
        FROM sys.database_permissions
        WHERE class = 1 AND state = 'D' AND major_id = @id
            AND grantee_principal_id = DATABASE_PRINCIPAL_ID({{ names.user|text }}))
{% endif %}
    GRANT SELECT{% if is_tracking %}, VIEW CHANGE TRACKING{% endif %} ON {{ table|sql }} TO {{ names.user|name }};
{% if is_tracking %}
    IF @old_capture = N'trigger'
    BEGIN
{{ nested(promote_trigger("@id"), 2) }}
    END;
{% else %}
    IF @old_capture = N'tracking'
    BEGIN
        REVOKE VIEW CHANGE TRACKING ON {{ table|sql }} FROM {{ names.user|name }};
        DROP TABLE IF EXISTS {{ names.changes|sql }};
    END;
{% endif %}

    -- The last key that the backfill has read. A running backfill continues there, unless the key may be another one.
    IF @level = 2
        OR NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[watches] WHERE name = @name AND backfill_step IS NOT NULL)
        OR EXISTS (SELECT name, max_length FROM @before WHERE is_key = 1
            EXCEPT
            SELECT column_name, max_length FROM [ssbroker_internal].[watched_columns] WHERE watch_name = @name)
{% if is_upgrade %}
        OR @level > 0
{% endif %}
    BEGIN
        UPDATE [ssbroker_internal].[watches]
        SET backfilled_rows = 0
        WHERE name = @name AND backfill_step IS NOT NULL;
        DROP TABLE IF EXISTS {{ names.position|sql }};
    END;
    IF OBJECT_ID({{ names.position|text }}) IS NULL
        EXEC ({{ ("CREATE TABLE " ~ names.position ~ " (" ~ key_declarations ~ ");")|text }});
{% if is_tracking %}
    -- The changed keys that have yet to be sent.
    {% if repair != "force" %}IF @level = 2 {% endif %}DROP TABLE IF EXISTS {{ names.changes|sql }};
    IF OBJECT_ID({{ names.changes|text }}) IS NULL
        EXEC ({{ ("CREATE TABLE " ~ names.changes
            ~ " (part bigint NOT NULL, position int NOT NULL, operation nchar(1) NOT NULL, "
            ~ key_declarations ~ ", PRIMARY KEY (part, position));")|text }});
{% endif %}

    -- The pump calls this procedure in a transaction.
    EXEC ({{ reader()|text }});
{% if not is_upgrade %}
    -- A trigger watch puts an empty trigger on each table whose deletes cascade to its own table. SQL Server then
    -- rejects a DELETE with OUTPUT without INTO there, whose cascade the watch would miss.
    EXEC [ssbroker_internal].[update_guards] @name, @id;
{% endif %}
{% if not is_tracking %}
    DECLARE @was_disabled bit = (SELECT is_disabled
        FROM sys.triggers
        WHERE object_id = OBJECT_ID({{ names.trigger|text }}));
    EXEC ({{ trigger()|text }});
    -- If another trigger ran first and changed the row again, that change would be logged before the original one.
{% for statement in statements %}
    IF NOT EXISTS (SELECT 1
        FROM sys.triggers AS t
        JOIN sys.trigger_events AS e ON e.object_id = t.object_id
        WHERE t.parent_id = @id AND e.type_desc = {{ statement|text }} AND e.is_first = 1)
        EXEC sp_settriggerorder {{ names.trigger|text }}, 'First', {{ statement|text }};
{% endfor %}
    IF @was_disabled = 1
        EXEC ({{ (("DISABLE" if is_upgrade else "ENABLE") ~ " TRIGGER " ~ names.trigger ~ " ON " ~ table)|text }});
{% endif %}

    DECLARE @has_missed bit = CASE WHEN @missed IS NULL THEN 0 ELSE 1 END;
    EXEC [ssbroker_internal].[finish_change] @name, @id, @level, @reason, {{ repair|text }},
        {{ backfill|text }}, @has_missed;
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[watches] WHERE name = @name AND last_repair > 0)
        EXEC ({{ ("DELETE FROM " ~ names.position ~ ";")|text }});
    EXEC [ssbroker].[wake_pump];
    COMMIT;
END TRY
BEGIN CATCH
    IF XACT_STATE() <> 0 ROLLBACK;
{% if is_tracking %}
    IF @tracks_table = 1 ALTER TABLE {{ table|sql }} DISABLE CHANGE_TRACKING;
    IF @tracks_database = 1 AND NOT EXISTS (SELECT 1 FROM sys.change_tracking_tables)
        ALTER DATABASE CURRENT SET CHANGE_TRACKING = OFF;
{% endif %}
    THROW;
END CATCH;
{{ end_settings() }}
EXEC [ssbroker_internal].[check_hidden_rows] @name;
GO
