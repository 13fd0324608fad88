-- Removes a watch with its subscribers, and deletes their unread events. Run it as a member of db_owner.
-- It takes effect completely or not at all, and does nothing if there is no such watch.
IF OBJECT_ID(N'ssbroker_internal.watched_columns') IS NULL RETURN;

DECLARE @name nvarchar(100) = {{ name|text }}, @owns_table bit, @owns_database bit, @has_backfilled bit,
    @trigger int, @table int, @sql nvarchar(max);
IF OBJECT_ID(N'ssbroker_internal.subscribers') IS NOT NULL
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[subscribers] WHERE queue_name = @name)
        THROW 50000,
            N'This is the name of a subscriber''s queue. Remove it with `ssbroker watch unsubscribe WATCH SUBSCRIBER`.',
            1;

DECLARE @guards TABLE (id int NOT NULL);
INSERT INTO @guards
SELECT object_id
FROM sys.triggers
WHERE name LIKE N'ssbroker[_]cascade[_][0-9]%' AND parent_class = 1
    AND SUBSTRING(name, CHARINDEX(N'_', name, 18) + 1, 128) = @name;

-- Running it again must not pause the pump. A damaged watch can have lost its row, and still have objects.
IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[watches] WHERE name = @name)
    AND NOT EXISTS (SELECT 1 FROM sys.triggers WHERE name = N'ssbroker_watch_' + @name)
    AND NOT EXISTS (SELECT 1 FROM @guards)
    AND COALESCE(
        OBJECT_ID({{ names.queue|text }}),
        OBJECT_ID({{ names.reader|text }}),
        OBJECT_ID({{ names.position|text }}),
        OBJECT_ID({{ names.changes|text }}),
        USER_ID({{ names.user|text }})) IS NULL
    RETURN;

{{ begin_settings() }}
BEGIN TRANSACTION;
EXEC [ssbroker_internal].[lock_pump] 'Exclusive';
SELECT @name = name, @owns_table = owns_table_tracking, @owns_database = owns_database_tracking,
    @has_backfilled = CASE WHEN backfilled_rows IS NULL THEN 0 ELSE 1 END
FROM [ssbroker_internal].[watches] WITH (UPDLOCK)
WHERE name = @name;

DECLARE @queues TABLE (name nvarchar(100) NOT NULL);
INSERT INTO @queues VALUES (@name);
IF OBJECT_ID(N'ssbroker_internal.subscribers') IS NOT NULL
    DELETE FROM [ssbroker_internal].[subscribers]
    OUTPUT deleted.queue_name INTO @queues
    WHERE watch_name = @name;

-- A busy consumer makes this wait, so it comes before the table is locked.
{{ drop_queues() }}

WHILE EXISTS (SELECT 1 FROM @guards)
BEGIN
    SET @trigger = (SELECT MIN(id) FROM @guards);
    SET @sql = N'DROP TRIGGER ' + QUOTENAME(OBJECT_SCHEMA_NAME(@trigger)) + N'.' + QUOTENAME(OBJECT_NAME(@trigger));
    EXEC (@sql);
    DELETE FROM @guards
    WHERE id = @trigger;
END;

SET @trigger = NULL;
SELECT @trigger = object_id, @table = parent_id
FROM sys.triggers
WHERE name = N'ssbroker_watch_' + @name;
SET @sql = N'DROP TRIGGER ' + QUOTENAME(OBJECT_SCHEMA_NAME(@trigger)) + N'.' + QUOTENAME(OBJECT_NAME(@trigger));
IF @sql IS NOT NULL EXEC (@sql);
{{ promote_trigger("@table") }}

DROP PROCEDURE IF EXISTS {{ names.reader|sql }};
DROP TABLE IF EXISTS {{ names.position|sql }}, {{ names.changes|sql }};
{{ drop_events_and_users() }}

-- Change tracking is disabled only if a watch has enabled it, and no other watch needs it.
DECLARE @tracked TABLE (name nvarchar(100) NOT NULL, named_id int NULL, bound_id int NULL);
INSERT INTO @tracked (name, named_id)
SELECT name, OBJECT_ID(QUOTENAME(schema_name) + N'.' + QUOTENAME(table_name))
FROM [ssbroker_internal].[watches]
WHERE capture = N'tracking';
IF OBJECT_ID(N'ssbroker_internal.watched_tables') IS NOT NULL
    UPDATE t
    SET bound_id = x.bound_id
    FROM @tracked AS t
    JOIN [ssbroker_internal].[watched_tables] AS x ON x.name = t.name;

SET @table = (SELECT ISNULL(bound_id, named_id) FROM @tracked WHERE name = @name);
SET @sql = N'ALTER TABLE ' + QUOTENAME(OBJECT_SCHEMA_NAME(@table)) + N'.' + QUOTENAME(OBJECT_NAME(@table))
    + N' DISABLE CHANGE_TRACKING;';
IF @owns_table = 1 AND EXISTS (SELECT 1 FROM sys.change_tracking_tables WHERE object_id = @table)
    AND NOT EXISTS (SELECT 1 FROM @tracked WHERE name <> @name AND @table IN (named_id, bound_id))
    EXEC (@sql);
IF EXISTS (SELECT 1 FROM sys.change_tracking_tables WHERE object_id = OBJECT_ID(N'ssbroker_internal.tracking_marker'))
    ALTER TABLE [ssbroker_internal].[tracking_marker] DISABLE CHANGE_TRACKING;

IF OBJECT_ID(N'ssbroker_internal.queueless_watches') IS NOT NULL
    DELETE FROM [ssbroker_internal].[queueless_watches]
    WHERE name = @name;
-- A watch that has never sent its rows has no copy, so it can start anew under its name.
IF ISNULL(@has_backfilled, 0) = 0
    DELETE FROM @queues
    WHERE name = @name;
{{ remember_queues() }}

IF OBJECT_ID(N'ssbroker_internal.watch_notes') IS NOT NULL
    DELETE FROM [ssbroker_internal].[watch_notes] WITH (ROWLOCK)
    WHERE watch_name = @name;
DELETE FROM [ssbroker_internal].[watched_columns]
WHERE watch_name = @name;
DELETE FROM [ssbroker_internal].[watches]
WHERE name = @name;
COMMIT;

-- ALTER DATABASE cannot be part of a transaction.
IF @owns_database = 1 AND NOT EXISTS (SELECT 1 FROM sys.change_tracking_tables)
    AND EXISTS (SELECT 1 FROM sys.change_tracking_databases WHERE database_id = DB_ID())
    ALTER DATABASE CURRENT SET CHANGE_TRACKING = OFF;
{{ end_settings() }}
GO
