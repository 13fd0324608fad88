-- What templates/remove.sql drops of the capture of the watch @P1, in words. It also works with the objects of version
-- 1. Change tracking comes with the statement that disables it.
DECLARE @tracked TABLE (
    name nvarchar(100) NOT NULL,
    owns_table bit NOT NULL,
    owns_database bit NOT NULL,
    named_id int NULL,
    bound_id int NULL
);
IF OBJECT_ID(N'ssbroker_internal.watches') IS NOT NULL
    INSERT INTO @tracked (name, owns_table, owns_database, named_id)
    SELECT name, owns_table_tracking, owns_database_tracking,
        OBJECT_ID(QUOTENAME(schema_name) + N'.' + QUOTENAME(table_name))
    FROM [ssbroker_internal].[watches] WITH (NOLOCK)
    WHERE capture = N'tracking';
IF OBJECT_ID(N'ssbroker_internal.watched_tables') IS NOT NULL
    UPDATE t
    SET bound_id = x.bound_id
    FROM @tracked AS t
    JOIN [ssbroker_internal].[watched_tables] AS x ON x.name = t.name;

-- The table whose change tracking is disabled.
DECLARE @table int = (SELECT ISNULL(bound_id, named_id) FROM @tracked WHERE name = @P1 AND owns_table = 1);
IF EXISTS (SELECT 1 FROM @tracked WHERE name <> @P1 AND @table IN (named_id, bound_id)) SET @table = NULL;

SELECT object, CAST(CASE position WHEN 3 THEN 1 ELSE 0 END AS bit) AS is_database,
    CASE position
        WHEN 2 THEN CONCAT(N'ALTER TABLE ', QUOTENAME(OBJECT_SCHEMA_NAME(@table)), N'.', QUOTENAME(OBJECT_NAME(@table)),
            N' DISABLE CHANGE_TRACKING;')
        WHEN 3 THEN N'ALTER DATABASE CURRENT SET CHANGE_TRACKING = OFF;'
        END AS statement
FROM (
    SELECT 1, CONCAT(N'the trigger ', name COLLATE DATABASE_DEFAULT,
        N' on ', OBJECT_SCHEMA_NAME(parent_id), N'.', OBJECT_NAME(parent_id))
    FROM sys.triggers
    WHERE name = N'ssbroker_watch_' + @P1
        OR name LIKE N'ssbroker[_]cascade[_][0-9]%' AND SUBSTRING(name, CHARINDEX(N'_', name, 18) + 1, 128) = @P1
    UNION ALL
    SELECT 2, CONCAT(N'change tracking on ', OBJECT_SCHEMA_NAME(object_id), N'.', OBJECT_NAME(object_id))
    FROM sys.change_tracking_tables
    WHERE object_id = @table
    UNION ALL
    SELECT 3, N'change tracking in the database'
    FROM sys.change_tracking_databases
    WHERE database_id = DB_ID()
        AND EXISTS (SELECT 1 FROM @tracked WHERE name = @P1 AND owns_database = 1)
        AND NOT EXISTS (
            SELECT 1
            FROM sys.change_tracking_tables
            WHERE object_id NOT IN (ISNULL(@table, 0), ISNULL(OBJECT_ID(N'ssbroker_internal.tracking_marker'), 0)))
    UNION ALL
    SELECT 4, CONCAT(N'the ', kind, N' ssbroker_internal.', QUOTENAME(prefix + @P1))
    FROM (VALUES (N'procedure', N'read:'), (N'table', N'position:'), (N'table', N'changes:')) AS own (kind, prefix)
    WHERE OBJECT_ID(N'ssbroker_internal.' + QUOTENAME(prefix + @P1)) IS NOT NULL
) AS dropped (position, object)
ORDER BY position, object;
