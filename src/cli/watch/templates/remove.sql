-- Removes a watch with its subscribers, and deletes their unread events. Run it as a member of db_owner.
-- It takes effect completely or not at all, and does nothing if there is no such watch.
IF OBJECT_ID(N'ssbroker_internal.watched_columns') IS NULL RETURN;
DECLARE @name nvarchar(100) = {{ name|text }}, @owns_table bit, @owns_database bit, @has_backfilled bit, @trigger int, @table int,
    @statement nvarchar(60), @modified datetime, @sql nvarchar(max);
IF OBJECT_ID(N'ssbroker_internal.subscribers') IS NOT NULL
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[subscribers] WHERE queue_name = @name)
        THROW 50000, N'This is the name of a subscriber''s queue. Remove it with `ssbroker watch unsubscribe`.', 1;
{{ begin_settings() }}
BEGIN TRANSACTION;
EXEC [ssbroker_internal].[lock_pump] 'Exclusive';
SELECT @name = name, @owns_table = owns_table_tracking, @owns_database = owns_database_tracking,
    @has_backfilled = CASE WHEN backfilled_rows IS NULL THEN 0 ELSE 1 END
FROM [ssbroker_internal].[watches] WITH (UPDLOCK) WHERE name = @name;
DECLARE @queues TABLE (name nvarchar(100) NOT NULL);
INSERT INTO @queues VALUES (@name);
IF OBJECT_ID(N'ssbroker_internal.subscribers') IS NOT NULL
    DELETE FROM [ssbroker_internal].[subscribers] OUTPUT deleted.queue_name INTO @queues WHERE watch_name = @name;
-- A busy consumer makes this wait, so it comes before the table is locked.
{{ drop_queues() }}
SELECT @trigger = object_id, @table = parent_id FROM sys.triggers WHERE name = N'ssbroker_watch_' + @name;
SET @sql = N'DROP TRIGGER ' + QUOTENAME(OBJECT_SCHEMA_NAME(@trigger)) + N'.' + QUOTENAME(OBJECT_NAME(@trigger));
IF @sql IS NOT NULL EXEC (@sql);
-- Another watch of the table takes its place as the first trigger.
WHILE 1 = 1
BEGIN
    SELECT TOP (1) @trigger = t.object_id, @statement = e.type_desc, @modified = t.modify_date
    FROM sys.triggers AS t JOIN sys.trigger_events AS e ON e.object_id = t.object_id
    WHERE t.parent_id = @table AND t.name LIKE N'ssbroker[_]watch[_]%' AND e.is_last = 0 AND NOT EXISTS (
        SELECT 1 FROM sys.triggers AS f JOIN sys.trigger_events AS o ON o.object_id = f.object_id
        WHERE f.parent_id = @table AND o.type = e.type AND o.is_first = 1);
    IF @@ROWCOUNT = 0 BREAK;
    SET @sql = QUOTENAME(OBJECT_SCHEMA_NAME(@trigger)) + N'.' + QUOTENAME(OBJECT_NAME(@trigger));
    EXEC sp_settriggerorder @sql, 'First', @statement;
    IF COL_LENGTH(N'ssbroker_internal.watches', N'trigger_modified') IS NOT NULL
        EXEC sp_executesql N'UPDATE [ssbroker_internal].[watches]
            SET trigger_modified = (SELECT modify_date FROM sys.triggers WHERE object_id = @trigger)
            WHERE N''ssbroker_watch_'' + name = OBJECT_NAME(@trigger) COLLATE DATABASE_DEFAULT AND trigger_modified = @modified;',
            N'@trigger int, @modified datetime', @trigger, @modified;
END;
DROP PROCEDURE IF EXISTS {{ names.reader|sql }};
DROP TABLE IF EXISTS {{ names.position|sql }}, {{ names.changes|sql }};
{{ drop_events_and_users() }}
-- Change tracking is disabled only if a watch has enabled it, and no other watch needs it.
DECLARE @tracked TABLE (name nvarchar(100) NOT NULL, named_id int NULL, bound_id int NULL);
INSERT INTO @tracked (name, named_id) SELECT name, OBJECT_ID(QUOTENAME(schema_name) + N'.' + QUOTENAME(table_name))
FROM [ssbroker_internal].[watches] WHERE capture = N'tracking';
IF OBJECT_ID(N'ssbroker_internal.watched_tables') IS NOT NULL
    UPDATE t SET bound_id = x.bound_id FROM @tracked AS t JOIN [ssbroker_internal].[watched_tables] AS x ON x.name = t.name;
SET @table = (SELECT ISNULL(bound_id, named_id) FROM @tracked WHERE name = @name);
SET @sql = N'ALTER TABLE ' + QUOTENAME(OBJECT_SCHEMA_NAME(@table)) + N'.' + QUOTENAME(OBJECT_NAME(@table)) + N' DISABLE CHANGE_TRACKING;';
IF @owns_table = 1 AND EXISTS (SELECT 1 FROM sys.change_tracking_tables WHERE object_id = @table)
    AND NOT EXISTS (SELECT 1 FROM @tracked WHERE name <> @name AND @table IN (named_id, bound_id))
    EXEC (@sql);
IF EXISTS (SELECT 1 FROM sys.change_tracking_tables WHERE object_id = OBJECT_ID(N'ssbroker_internal.tracking_marker'))
    ALTER TABLE [ssbroker_internal].[tracking_marker] DISABLE CHANGE_TRACKING;
IF OBJECT_ID(N'ssbroker_internal.queueless_watches') IS NOT NULL DELETE FROM [ssbroker_internal].[queueless_watches] WHERE name = @name;
IF @has_backfilled = 1 AND OBJECT_ID(N'ssbroker_internal.removed_watches') IS NOT NULL
    INSERT INTO [ssbroker_internal].[removed_watches] (name) SELECT @name EXCEPT SELECT name FROM [ssbroker_internal].[removed_watches];
IF OBJECT_ID(N'ssbroker_internal.watch_notes') IS NOT NULL
    DELETE FROM [ssbroker_internal].[watch_notes] WITH (ROWLOCK) WHERE watch_name = @name;
DELETE FROM [ssbroker_internal].[watched_columns] WHERE watch_name = @name;
DELETE FROM [ssbroker_internal].[watches] WHERE name = @name;
COMMIT;
-- ALTER DATABASE cannot be part of a transaction.
IF @owns_database = 1 AND NOT EXISTS (SELECT 1 FROM sys.change_tracking_tables)
    AND EXISTS (SELECT 1 FROM sys.change_tracking_databases WHERE database_id = DB_ID())
    ALTER DATABASE CURRENT SET CHANGE_TRACKING = OFF;
{{ end_settings() }}
GO
