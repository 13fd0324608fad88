-- What all watches share: their list, the schema of their queues, the checks that find a stale watch, and the part of
-- the pump that reads change tracking and backfills. `ssbroker watch add` creates the objects of each watch.
--
-- A watch is stale when a copy that is kept from its events may differ from the table. At level 1 the rows of the copy
-- are outdated, and a backfill repairs it. At level 2 changes were missed, by the capture or by one queue, and it takes
-- a reload.
--
-- Run it after 15-pump.sql, as a member of db_owner.
--
-- Other statements queue up behind a change that waits for a table, so the script waits five seconds at most for a
-- lock. After error 1222, run it again.
SET LOCK_TIMEOUT 5000;

-- The script does nothing where a later version has run, so that a rollback of your program keeps the newer objects.
IF EXISTS (
    SELECT 1
    FROM sys.sql_modules
    WHERE object_id = OBJECT_ID(N'ssbroker_internal.read_watches')
        AND SUBSTRING(definition, NULLIF(CHARINDEX(N'-- ssbroker schema version ', definition), 0), 30)
            > N'-- ssbroker schema version 014')
BEGIN
    PRINT N'Skipped sql/17-watches.sql, because the database has a later version of its objects.';
    SET NOEXEC ON;
END;

IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0
BEGIN
    RAISERROR(N'Run sql/17-watches.sql as a member of db_owner.', 16, 1);
    SET NOEXEC ON;
END;
GO
IF SCHEMA_ID(N'ssbroker_watch') IS NULL EXEC (N'CREATE SCHEMA [ssbroker_watch] AUTHORIZATION [dbo]');
IF EXISTS (SELECT 1 FROM sys.database_principals WHERE name = N'ssbroker_capture' AND type <> 'R')
    THROW 50000, N'The name ssbroker_capture belongs to a user. Rename it first.', 1;
IF DATABASE_PRINCIPAL_ID(N'ssbroker_capture') IS NULL CREATE ROLE [ssbroker_capture] AUTHORIZATION [dbo];
GO
-- operations has a letter for each of insert (c), update (u) and delete (d). The columns owns_.. say that a watch has
-- enabled change tracking, and removing the last one disables it again. tracked_version is NULL unless change tracking
-- is being read, and backfill_step is NULL unless a backfill is running.
IF OBJECT_ID(N'ssbroker_internal.watches', N'U') IS NULL
    CREATE TABLE [ssbroker_internal].[watches] (
        name nvarchar(100) NOT NULL CONSTRAINT [pk_watches] PRIMARY KEY,
        schema_name sysname NOT NULL,
        table_name sysname NOT NULL,
        capture nvarchar(8) NOT NULL,
        operations nvarchar(3) NOT NULL,
        key_column sysname NULL,
        has_all_columns bit NOT NULL,
        owns_table_tracking bit NOT NULL,
        owns_database_tracking bit NOT NULL,
        tracked_version bigint NULL,
        begin_version bigint NULL,
        reloaded datetime2(3) NULL,
        backfill_step int NULL,
        backfilled_rows bigint NULL,
        failing_since datetime2(3) NULL,
        retry_at datetime2(3) NULL,
        last_error nvarchar(2048) NULL
    );
GO
-- The columns in the events of a watch, as they were when it was added or refreshed.
IF OBJECT_ID(N'ssbroker_internal.watched_columns', N'U') IS NULL
    CREATE TABLE [ssbroker_internal].[watched_columns] (
        watch_name nvarchar(100) NOT NULL,
        column_name sysname NOT NULL,
        system_type_id int NOT NULL,
        max_length int NOT NULL,
        scale int NOT NULL,
        CONSTRAINT [pk_watched_columns] PRIMARY KEY (watch_name, column_name)
    );
GO
-- The changes of version 2. Most of them record how the table was when the watch was last added or refreshed.
-- expected_rows is the number of rows that the table has if the trigger has seen every insert and delete. last_repair
-- is the level that the last command has repaired. A watched column that is not sent is one of --where or --changed.
IF COL_LENGTH(N'ssbroker_internal.watches', N'table_id') IS NULL
    ALTER TABLE [ssbroker_internal].[watches] ADD
        table_id int NULL,
        table_created datetime NULL,
        key_created datetime NULL,
        trigger_modified datetime NULL,
        broker_guid uniqueidentifier NULL,
        expected_rows bigint NULL,
        row_filter nvarchar(max) NULL,
        stale_level tinyint NULL,
        stale_reason nvarchar(2048) NULL,
        last_repair tinyint NULL;

IF COL_LENGTH(N'ssbroker_internal.watched_columns', N'column_id') IS NULL
    ALTER TABLE [ssbroker_internal].[watched_columns] ADD
        column_id int NULL,
        digits int NULL,
        is_sent bit NULL,
        is_key bit NULL,
        is_order bit NULL,
        is_filtered bit NULL,
        is_compared bit NULL;
GO
-- A lost table may have held the only sign that a watch is stale. It is lost if it is missing in a version that has had
-- it.
DECLARE @lost sysname = (
    SELECT MIN(t.name)
    FROM (VALUES (N'watch_notes', 2), (N'removed_watches', 3)) AS t (name, first_version)
    JOIN sys.sql_modules AS m ON m.object_id = OBJECT_ID(N'ssbroker_internal.read_watches')
    WHERE OBJECT_ID(N'ssbroker_internal.' + t.name, N'U') IS NULL
        AND t.first_version <= TRY_CAST(SUBSTRING(
            m.definition, NULLIF(CHARINDEX(N'-- ssbroker schema version ', m.definition), 0) + 27, 3) AS int));
IF @lost IS NOT NULL
    UPDATE [ssbroker_internal].[watches]
    SET stale_level = 2, stale_reason = CONCAT(N'the table ssbroker_internal.', @lost, N' was lost');

-- A watch of version 1 had no stale_level when 15-pump.sql replaced its lost log.
IF (SELECT create_date FROM sys.tables WHERE object_id = OBJECT_ID(N'ssbroker_internal.outgoing'))
    > (SELECT create_date FROM sys.tables WHERE object_id = OBJECT_ID(N'ssbroker_internal.watches'))
    UPDATE [ssbroker_internal].[watches]
    SET stale_level = 2, stale_reason = N'the table ssbroker_internal.outgoing was lost'
    WHERE table_id IS NULL;
GO
-- The changes of version 3. A collation is recorded only where it decides about events: for the key and for --where.
IF COL_LENGTH(N'ssbroker_internal.watched_columns', N'collation_name') IS NULL
    ALTER TABLE [ssbroker_internal].[watched_columns] ADD collation_name sysname NULL;
-- The names of the queues that have missed events since their last reload, whether they exist now or not. A consumer
-- may still have its copy, so a watch that has such a queue is stale. Version 3 listed only removed watches that had
-- sent their rows.
IF OBJECT_ID(N'ssbroker_internal.removed_watches', N'U') IS NULL
    CREATE TABLE [ssbroker_internal].[removed_watches] (
        name nvarchar(100) NOT NULL CONSTRAINT [pk_removed_watches] PRIMARY KEY
    );
GO
-- The changes of version 4. has_lost_event says that a queue is listed because a dead letter was deleted, and not
-- because the queue was dropped. reload_seq is the `seq` of the last event `t`.
IF COL_LENGTH(N'ssbroker_internal.removed_watches', N'has_lost_event') IS NULL
    ALTER TABLE [ssbroker_internal].[removed_watches] ADD has_lost_event bit NULL;
IF COL_LENGTH(N'ssbroker_internal.watches', N'reload_seq') IS NULL
    ALTER TABLE [ssbroker_internal].[watches] ADD reload_seq bigint NULL;
GO
-- The changes of version 6. has_hidden_rows says that a security policy hides rows from the watch's user, and is NULL
-- while that is unknown. count_at is when those rows are counted again. accepts_hidden_rows is set by --no-reload.
IF COL_LENGTH(N'ssbroker_internal.watches', N'has_hidden_rows') IS NULL
    ALTER TABLE [ssbroker_internal].[watches] ADD
        has_hidden_rows bit NULL,
        count_at datetime2(3) NULL,
        accepts_hidden_rows bit NULL;
GO
-- The changes of version 14. guards_modified is the latest modify_date of the watch's cascade guards
-- when it was last added or refreshed.
IF COL_LENGTH(N'ssbroker_internal.watches', N'guards_modified') IS NULL
    ALTER TABLE [ssbroker_internal].[watches] ADD guards_modified datetime NULL;
GO
-- The queues that get the events of each watch, by their names in ssbroker_watch.
CREATE OR ALTER VIEW [ssbroker_internal].[watch_queues] AS
SELECT w.name AS watch_name, w.name
FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
WHERE NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[queueless_watches] AS q WITH (NOLOCK) WHERE q.name = w.name)
UNION ALL
SELECT watch_name, queue_name
FROM [ssbroker_internal].[subscribers] WITH (NOLOCK);
GO
-- What a trigger has to report about its watch. Triggers only insert here, so that writers never wait for each other.
IF OBJECT_ID(N'ssbroker_internal.watch_notes', N'U') IS NULL
BEGIN
    CREATE TABLE [ssbroker_internal].[watch_notes] (
        watch_name nvarchar(100) NOT NULL,
        id uniqueidentifier NOT NULL CONSTRAINT [df_watch_notes_id] DEFAULT (NEWID()),
        added_rows bigint NOT NULL CONSTRAINT [df_watch_notes_added_rows] DEFAULT (0),
        stale_level tinyint NOT NULL CONSTRAINT [df_watch_notes_stale_level] DEFAULT (0),
        stale_reason nvarchar(2048) NULL,
        CONSTRAINT [pk_watch_notes] PRIMARY KEY (watch_name, id)
    );
    ALTER TABLE [ssbroker_internal].[watch_notes] SET (LOCK_ESCALATION = DISABLE);
END;

IF OBJECT_ID(N'ssbroker_internal.tracking_marker', N'U') IS NULL
    CREATE TABLE [ssbroker_internal].[tracking_marker] (id int NOT NULL CONSTRAINT [pk_tracking_marker] PRIMARY KEY);
GO
-- Lets a trigger find the inserts of its own transaction in the log, without reading any event.
CREATE OR ALTER VIEW [ssbroker_internal].[logged_inserts] AS
SELECT row_key, MAX(number) AS number
FROM [ssbroker_internal].[outgoing] WITH (NOLOCK)
WHERE hold_id = 0 AND row_key IS NOT NULL
GROUP BY row_key;
GO
-- Lets a trigger find a note that it has left earlier in its transaction, without reading any reason.
CREATE OR ALTER FUNCTION [ssbroker_internal].[find_note] (@name nvarchar(100), @id uniqueidentifier) RETURNS TABLE AS
RETURN
    SELECT 1 AS is_there
    FROM [ssbroker_internal].[watch_notes] WITH (NOLOCK)
    WHERE watch_name = @name AND id = @id;
GO
-- Each watch with the table that it belongs to now. named_id has the table's name, and bound_id is the table that the
-- watch was capturing. They differ after a migration has swapped tables. A watch of version 1 has recorded nothing but
-- names.
CREATE OR ALTER VIEW [ssbroker_internal].[watched_tables] AS
SELECT w.name, r.is_recorded, n.named_id, b.bound_id, ISNULL(n.named_id, b.bound_id) AS table_id,
    t.object_id AS trigger_id, t.is_disabled AS is_trigger_disabled, t.modify_date AS trigger_modified,
    CASE WHEN n.named_id <> ISNULL(b.bound_id, CASE WHEN r.is_recorded = 1 THEN 0 END) THEN 1 ELSE 0 END AS is_replaced
FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
CROSS APPLY (
    SELECT CASE
        WHEN w.table_id IS NULL OR EXISTS (
            SELECT 1
            FROM [ssbroker_internal].[watched_columns] AS s WITH (NOLOCK)
            WHERE s.watch_name = w.name AND s.column_id IS NULL)
            THEN 0
        ELSE 1
        END AS is_recorded
) AS r
CROSS APPLY (SELECT OBJECT_ID(QUOTENAME(w.schema_name) + N'.' + QUOTENAME(w.table_name), N'U') AS named_id) AS n
OUTER APPLY (
    SELECT TOP (1) object_id, parent_id, is_disabled, modify_date
    FROM sys.triggers WITH (NOLOCK)
    WHERE name = N'ssbroker_watch_' + w.name COLLATE CATALOG_DEFAULT AND w.capture = N'trigger'
) AS t
CROSS APPLY (
    SELECT CASE
        WHEN r.is_recorded = 0 THEN t.parent_id
        ELSE (
            SELECT object_id
            FROM sys.tables WITH (NOLOCK)
            WHERE object_id = w.table_id AND create_date = w.table_created)
        END AS bound_id
) AS b;
GO
-- The recorded columns that the table no longer has in that form. A longer varchar, nvarchar or varbinary changes no
-- event.
CREATE OR ALTER VIEW [ssbroker_internal].[changed_columns] AS
SELECT s.watch_name, s.column_name,
    CASE WHEN s.is_key = 1 OR s.is_filtered = 1 OR s.is_order = 1 AND c.name IS NULL THEN 2 ELSE 1 END AS stale_level
FROM [ssbroker_internal].[watched_tables] AS x
JOIN [ssbroker_internal].[watched_columns] AS s WITH (NOLOCK) ON s.watch_name = x.name
OUTER APPLY (
    SELECT name
    FROM sys.columns WITH (NOLOCK)
    WHERE object_id = x.table_id
        AND column_id = ISNULL(s.column_id, COLUMNPROPERTY(x.table_id, s.column_name, 'ColumnId'))
        AND system_type_id = s.system_type_id
        AND scale = s.scale
        AND precision = ISNULL(s.digits, precision)
        AND (max_length = s.max_length OR system_type_id IN (165, 167, 231))
        AND (s.collation_name IS NULL OR s.collation_name = collation_name COLLATE DATABASE_DEFAULT)
) AS c
WHERE c.name IS NULL OR c.name COLLATE Latin1_General_BIN2 <> s.column_name;
GO
-- The tables whose deletes make foreign keys update (u) or delete (d) rows of @table, as @operations selects.
-- A disabled key counts too, because it can be enabled at any time. SQL Server allows no cycle of cascades, so the
-- recursion ends.
--
-- `causes` has each change that leads to those: the update of a column, or with column_id 0 the deletion of a row.
CREATE OR ALTER FUNCTION [ssbroker_internal].[cascading_tables] (@table int, @operations nvarchar(3)) RETURNS TABLE AS
RETURN
WITH causes (table_id, column_id) AS (
    SELECT @table, 0
    WHERE CHARINDEX(N'd', @operations) > 0
    UNION ALL
    SELECT parent_object_id, parent_column_id
    FROM sys.foreign_key_columns WITH (NOLOCK)
    WHERE parent_object_id = @table AND CHARINDEX(N'u', @operations) > 0
    UNION ALL
    SELECT k.referenced_object_id, 0
    FROM causes AS c
    JOIN sys.foreign_keys AS k WITH (NOLOCK) ON k.parent_object_id = c.table_id
    WHERE c.column_id = 0 AND k.delete_referential_action_desc = N'CASCADE'
    UNION ALL
    SELECT k.referenced_object_id, 0
    FROM causes AS c
    JOIN sys.foreign_key_columns AS f WITH (NOLOCK)
        ON f.parent_object_id = c.table_id AND f.parent_column_id = c.column_id
    JOIN sys.foreign_keys AS k WITH (NOLOCK) ON k.object_id = f.constraint_object_id
    WHERE k.delete_referential_action_desc IN (N'SET_NULL', N'SET_DEFAULT')
    UNION ALL
    SELECT f.referenced_object_id, f.referenced_column_id
    FROM causes AS c
    JOIN sys.foreign_key_columns AS f WITH (NOLOCK)
        ON f.parent_object_id = c.table_id AND f.parent_column_id = c.column_id
    JOIN sys.foreign_keys AS k WITH (NOLOCK) ON k.object_id = f.constraint_object_id
    WHERE k.update_referential_action_desc <> N'NO_ACTION'
)
SELECT t.object_id AS table_id, SCHEMA_NAME(t.schema_id) COLLATE DATABASE_DEFAULT AS schema_name,
    t.name COLLATE DATABASE_DEFAULT AS table_name
FROM (SELECT DISTINCT table_id FROM causes WHERE column_id = 0 AND table_id <> @table) AS c
JOIN sys.tables AS t WITH (NOLOCK) ON t.object_id = c.table_id;
GO
-- A cascade fires no trigger if its DELETE has OUTPUT without INTO (measured by others on SQL Server 2025).
-- So a trigger watch puts a guard on each of its cascading_tables: an empty trigger, for which SQL Server rejects such
-- a DELETE. A guard is called ssbroker_cascade_NUMBER_WATCH. It is not intact if it was disabled, even for a time, or
-- if it was altered or replaced.
CREATE OR ALTER VIEW [ssbroker_internal].[cascade_guards] AS
SELECT w.name AS watch_name, t.object_id AS trigger_id, t.parent_id AS table_id, t.modify_date,
    CASE WHEN t.is_disabled = 0 AND t.modify_date <= w.guards_modified THEN 1 ELSE 0 END AS is_intact
FROM sys.triggers AS t WITH (NOLOCK)
JOIN [ssbroker_internal].[watches] AS w WITH (NOLOCK)
    ON SUBSTRING(t.name, CHARINDEX(N'_', t.name, 18) + 1, 128) = w.name COLLATE CATALOG_DEFAULT
WHERE t.name LIKE N'ssbroker[_]cascade[_][0-9]%' AND t.parent_class = 1;
GO
-- The tables on which a watch of @table needs a guard, each with its guard if that is intact.
CREATE OR ALTER FUNCTION [ssbroker_internal].[needed_guards] (@name nvarchar(100), @table int) RETURNS TABLE AS
RETURN
SELECT c.schema_name, c.table_name, g.trigger_id
FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
CROSS APPLY [ssbroker_internal].[cascading_tables](@table, w.operations) AS c
LEFT JOIN [ssbroker_internal].[cascade_guards] AS g
    ON g.watch_name = w.name AND g.table_id = c.table_id AND g.is_intact = 1
WHERE w.name = @name AND w.capture = N'trigger';
GO
-- Every reason why a watch is stale. `doctor` has a check of its own for each kind, but reports 'queue' like 'missed'.
CREATE OR ALTER VIEW [ssbroker_internal].[watch_problems] AS
SELECT w.name AS watch_name, p.kind, p.stale_level, p.reason
FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
JOIN [ssbroker_internal].[watched_tables] AS x ON x.name = w.name
CROSS APPLY (
    SELECT 'missed', 2, CAST(N'another table has taken the name of its table' AS nvarchar(2048))
    WHERE x.is_replaced = 1
    UNION ALL
    SELECT 'missed', 2, N'NEW_BROKER has deleted its unread events'
    WHERE x.is_recorded = 1
        AND w.broker_guid <> (SELECT service_broker_guid FROM sys.databases WITH (NOLOCK) WHERE database_id = DB_ID())
    UNION ALL
    SELECT 'missed', 2, N'the key of its table was dropped or changed'
    WHERE x.is_recorded = 1
        AND x.table_id = x.bound_id
        AND (ISNULL(w.key_created, 0) <> ISNULL((
                SELECT create_date
                FROM sys.key_constraints WITH (NOLOCK)
                WHERE parent_object_id = x.table_id AND type = 'PK'), 0)
            OR NOT EXISTS (
                SELECT 1
                FROM sys.indexes AS i WITH (NOLOCK)
                WHERE i.object_id = x.table_id
                    AND i.is_unique = 1
                    AND i.has_filter = 0
                    AND i.is_disabled = 0
                    AND NOT EXISTS (
                        SELECT column_id
                        FROM sys.index_columns WITH (NOLOCK)
                        WHERE object_id = i.object_id AND index_id = i.index_id AND key_ordinal > 0
                        EXCEPT
                        SELECT column_id
                        FROM [ssbroker_internal].[watched_columns] WITH (NOLOCK)
                        WHERE watch_name = w.name AND is_key = 1)))
    UNION ALL
    SELECT 'missed', 2, N'its trigger was disabled for a time, or altered'
    WHERE x.is_recorded = 1 AND x.is_trigger_disabled = 0 AND x.trigger_modified <> w.trigger_modified
    -- Only `changes:` holds events. Without its position, a running backfill starts again.
    UNION ALL
    SELECT 'missed', own.stale_level,
        CAST(CONCAT(N'its ', own.kind, N' ssbroker_internal.', own.prefix, w.name, N' was lost') AS nvarchar(2048))
    FROM (VALUES
        (N'procedure', N'read:', 0), (N'table', N'position:', 0), (N'table', N'changes:', 2)
    ) AS own (kind, prefix, stale_level)
    WHERE (own.prefix <> N'changes:' OR w.capture = N'tracking' AND x.is_recorded = 1)
        AND NOT EXISTS (
            SELECT 1
            FROM sys.objects AS o WITH (NOLOCK)
            WHERE o.schema_id = SCHEMA_ID(N'ssbroker_internal')
                AND o.name = own.prefix + w.name COLLATE CATALOG_DEFAULT)
    UNION ALL
    SELECT 'missed', w.stale_level, w.stale_reason
    WHERE w.stale_level > 0
    UNION ALL
    SELECT stale.*
    FROM (
        SELECT TOP (1) 'missed' AS kind, stale_level, stale_reason
        FROM [ssbroker_internal].[watch_notes] WITH (NOLOCK)
        WHERE watch_name = w.name AND stale_level > 0
        ORDER BY stale_level DESC
    ) AS stale
    UNION ALL
    SELECT 'queue', 2,
        CAST(CONCAT(N'the queue ssbroker_watch.', q.name,
            CASE
                WHEN m.has_lost_event = 1 THEN N' has lost an event that was deleted from the dead letters'
                ELSE N' has missed events while it was dropped'
                END) AS nvarchar(2048))
    FROM [ssbroker_internal].[watch_queues] AS q
    JOIN [ssbroker_internal].[removed_watches] AS m WITH (NOLOCK) ON m.name = q.name
    WHERE q.watch_name = w.name
    UNION ALL
    SELECT 'trigger', 2, N'its trigger was disabled or missing'
    WHERE w.capture = N'trigger' AND ISNULL(x.is_trigger_disabled, 1) = 1
    UNION ALL
    SELECT 'missed', 2,
        CAST(CONCAT(N'a DELETE with OUTPUT on ', g.schema_name, N'.', g.table_name,
            N' can have changed its table unnoticed (after a refresh, it fails with error 334)') AS nvarchar(2048))
    FROM [ssbroker_internal].[needed_guards](w.name, x.table_id) AS g
    WHERE g.trigger_id IS NULL
    UNION ALL
    SELECT 'tracking', 2, N'change tracking was disabled on its table'
    WHERE w.capture = N'tracking' AND NOT EXISTS (SELECT 1 FROM sys.change_tracking_tables WHERE object_id = x.table_id)
    UNION ALL
    SELECT 'service', 2, N'its service or that of a subscriber was dropped'
    FROM [ssbroker_internal].[watch_queues] AS q
    WHERE q.watch_name = w.name AND NOT EXISTS (
        SELECT 1
        FROM sys.services WITH (NOLOCK)
        WHERE name = N'//ssbroker/watch/' + q.name COLLATE Latin1_General_BIN2)
    UNION ALL
    SELECT 'missed', 2, N'a pump of version 1 is running, which sends nothing to subscribers'
    WHERE EXISTS (SELECT 1 FROM [ssbroker_internal].[subscribers] WITH (NOLOCK) WHERE watch_name = w.name)
        AND EXISTS (
            SELECT 1
            FROM sys.sql_modules WITH (NOLOCK)
            WHERE object_id = OBJECT_ID(N'ssbroker_internal.relay')
                AND CHARINDEX(N'-- ssbroker schema version ', definition) = 0)
    UNION ALL
    SELECT 'column', c.stale_level, CAST(c.column_name AS nvarchar(2048))
    FROM [ssbroker_internal].[changed_columns] AS c
    WHERE c.watch_name = w.name
    UNION ALL
    SELECT 'new column', 1, c.name COLLATE DATABASE_DEFAULT
    FROM sys.columns AS c WITH (NOLOCK)
    WHERE c.object_id = x.table_id
        AND w.has_all_columns = 1
        AND c.is_hidden = 0
        AND NOT EXISTS (
            SELECT 1
            FROM [ssbroker_internal].[watched_columns] AS s WITH (NOLOCK)
            WHERE s.watch_name = w.name AND s.column_name = c.name COLLATE Latin1_General_BIN2)
) AS p (kind, stale_level, reason);
GO
-- A trigger calls this when it is nested, or does not find its table under the name @table. It notes what follows for
-- the watch. @place is 0 if the table has that name, 1 if it was renamed, and 2 if another table has taken the name.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[check_trigger]
    @name nvarchar(100), @trigger int, @table nvarchar(600), @place tinyint OUTPUT
WITH EXECUTE AS 'ssbroker_pump' AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @parent int = (SELECT parent_id FROM sys.triggers WITH (NOLOCK) WHERE object_id = @trigger), @other sysname;
    SET @place = CASE ISNULL(OBJECT_ID(@table, N'U'), 0) WHEN @parent THEN 0 WHEN 0 THEN 1 ELSE 2 END;

    -- A trigger that ran before ours and has changed the table again makes us log its change before the original one.
    IF EXISTS (SELECT 1 FROM sys.trigger_events WITH (NOLOCK) WHERE object_id = @trigger AND is_first = 0)
        SELECT TOP (1) @other = t.name
        FROM sys.triggers AS t WITH (NOLOCK)
        JOIN sys.trigger_events AS e WITH (NOLOCK) ON e.object_id = t.object_id
        JOIN sys.trigger_events AS ours WITH (NOLOCK)
            ON ours.object_id = @trigger AND ours.type = e.type AND ours.is_first = 0
        WHERE t.parent_id = @parent
            AND t.object_id <> @trigger
            AND t.is_instead_of_trigger = 0
            AND e.is_last = 0
            AND TRIGGER_NESTLEVEL(t.object_id) > 0;

    IF @place = 2 OR @other IS NOT NULL
        INSERT INTO [ssbroker_internal].[watch_notes] WITH (ROWLOCK) (watch_name, stale_level, stale_reason)
        VALUES (@name, 2, CASE
            WHEN @place = 2 THEN N'another table has taken the name of its table'
            ELSE CONCAT(N'the trigger ', @other,
                N' changes the table and can run before the watch''s trigger, which puts events out of order; '
                    + N'make it the last one ',
                N'with sp_settriggerorder, or use --capture tracking')
            END);
END;
GO
-- Adds the committed notes to the rows of their watches.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[collect_notes] AS
BEGIN
    SET NOCOUNT ON;
    IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[watch_notes] WITH (NOLOCK)) RETURN;

    DECLARE @notes TABLE (
        watch_name nvarchar(100) NOT NULL,
        added_rows bigint NOT NULL,
        stale_level tinyint NOT NULL,
        stale_reason nvarchar(2048) NULL
    );

    BEGIN TRANSACTION;
    DELETE FROM [ssbroker_internal].[watch_notes] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
    OUTPUT deleted.watch_name, deleted.added_rows, deleted.stale_level, deleted.stale_reason INTO @notes;
    UPDATE w
    SET expected_rows += n.added_rows,
        stale_level = CASE WHEN n.stale_level > ISNULL(w.stale_level, 0) THEN n.stale_level ELSE w.stale_level END,
        stale_reason = CASE
            WHEN n.stale_level > ISNULL(w.stale_level, 0) THEN (
                SELECT MAX(stale_reason)
                FROM @notes
                WHERE watch_name = n.watch_name AND stale_level = n.stale_level AND stale_reason IS NOT NULL)
            ELSE w.stale_reason
            END
    FROM (
        SELECT watch_name, SUM(added_rows) AS added_rows, MAX(stale_level) AS stale_level
        FROM @notes
        GROUP BY watch_name
    ) AS n
    JOIN [ssbroker_internal].[watches] AS w ON w.name = n.watch_name;
    COMMIT;
END;
GO
-- The number of rows of a table, which the server keeps without reading them. It is NULL during an online index
-- rebuild, when the server lists the old and the new copy of a partition.
CREATE OR ALTER FUNCTION [ssbroker_internal].[rows_of] (@table int) RETURNS bigint AS
BEGIN
    RETURN (
        SELECT CASE WHEN COUNT(*) = COUNT(DISTINCT partition_number) THEN SUM(rows) END
        FROM sys.partitions WITH (NOLOCK)
        WHERE object_id = @table AND index_id IN (0, 1));
END;
GO
-- Like rows_of, for callers that cannot wait for the end of a rebuild. It takes the fuller copy of each partition.
CREATE OR ALTER FUNCTION [ssbroker_internal].[estimated_rows] (@table int) RETURNS bigint AS
BEGIN
    RETURN (
        SELECT SUM(p.row_count)
        FROM (
            SELECT MAX(rows) AS row_count
            FROM sys.partitions WITH (NOLOCK)
            WHERE object_id = @table AND index_id IN (0, 1)
            GROUP BY partition_number
        ) AS p);
END;
GO
-- Whether a security policy filters the table. The user of a watch cannot see policies.
CREATE OR ALTER FUNCTION [ssbroker_internal].[has_row_security] (@table int)
RETURNS bit WITH EXECUTE AS 'ssbroker_pump' AS
BEGIN
    RETURN (
        SELECT COUNT(*)
        FROM sys.security_predicates AS p WITH (NOLOCK)
        JOIN sys.security_policies AS y WITH (NOLOCK) ON y.object_id = p.object_id
        WHERE p.target_object_id = @table AND p.predicate_type = 0 AND y.is_enabled = 1);
END;
GO
-- Whether the user of a watch sees fewer rows than its table has. @is_hiding is NULL if that cannot be told now.
--
-- A policy applies to every user, so only the server's own number includes the hidden rows. A table lock would make the
-- comparison exact, but stop the writers for a whole scan. Instead, rows count as hidden only if five scans in a row
-- fall short. All but the first wait briefly for locked rows, because the server's number can include the rows that an
-- open transaction has deleted.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[find_hidden_rows]
    @name nvarchar(100), @table int, @is_hiding bit OUTPUT, @stores_error bit = 0
AS
BEGIN
    SET NOCOUNT ON;
    SET LOCK_TIMEOUT 250;
    SET DEADLOCK_PRIORITY -10;
    DECLARE @user sysname, @is_accepted bit, @sql nvarchar(max), @scans int = 0, @before bigint, @visible bigint,
        @after bigint;

    SET @is_hiding = NULL;
    BEGIN TRY
        -- A watch of version 1 has no user of its own.
        SELECT @user = USER_NAME(ISNULL(execute_as_principal_id, USER_ID(N'ssbroker_pump')))
        FROM sys.sql_modules WITH (NOLOCK)
        WHERE object_id = OBJECT_ID(N'ssbroker_internal.' + QUOTENAME(N'read:' + @name));
        IF @user IS NULL RETURN;
        SELECT @is_accepted = has_hidden_rows & accepts_hidden_rows
        FROM [ssbroker_internal].[watches] WITH (NOLOCK)
        WHERE name = @name;

        WHILE @is_hiding IS NULL
        BEGIN
            SET @sql = CONCAT(N'EXECUTE AS USER = @user; SELECT @visible = COUNT_BIG(*) FROM ',
                QUOTENAME(OBJECT_SCHEMA_NAME(@table)), N'.', QUOTENAME(OBJECT_NAME(@table)),
                CASE @scans WHEN 0 THEN N' WITH (NOLOCK)' ELSE N' WITH (READCOMMITTEDLOCK)' END, N'; REVERT;');
            SET @before = [ssbroker_internal].[estimated_rows](@table);
            EXEC sp_executesql @sql, N'@user sysname, @visible bigint OUTPUT', @user, @visible OUTPUT;
            SELECT @after = [ssbroker_internal].[estimated_rows](@table), @scans += 1;
            -- Writes during the scan are no reason to raise an alarm, or to end an acceptance.
            SET @is_hiding = CASE
                WHEN @visible >= @before AND @visible >= @after THEN 0
                WHEN @is_accepted = 1 THEN 1
                WHEN @visible >= @before OR @visible >= @after THEN 0
                WHEN @scans = 5 THEN 1
                END;
        END;
    END TRY
    BEGIN CATCH
        -- A row is locked, or the watch cannot read its table.
        SET @is_hiding = NULL;
        IF @stores_error = 1 EXEC [ssbroker_internal].[store_error] N'find_hidden_rows', @name;
    END CATCH;
END;
GO
-- Makes a watch stale because it has missed hidden rows, unless it accepts that. Deletes are never hidden, so a
-- backfill repairs it.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[note_hidden_rows] @name nvarchar(100) AS
BEGIN
    SET NOCOUNT ON;
    UPDATE [ssbroker_internal].[watches]
    SET stale_level = 1, stale_reason = N'row-level security has hidden rows from it'
    WHERE name = @name AND ISNULL(stale_level, 0) = 0 AND ISNULL(accepts_hidden_rows, 0) = 0;
END;
GO
-- Records whether rows are hidden from a watch, if that is due or @is_forced, and makes it stale if it has missed them.
-- @is_backfill says that a backfill has just ended. Call it without locks, because it can scan the table.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[check_hidden_rows]
    @name nvarchar(100), @is_forced bit = 0, @is_backfill bit = 0
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @table int, @was_hiding bit, @is_hiding bit = 0, @accepts bit, @count_at datetime2(3), @has_read bit,
        @rows bigint;
    SELECT @table = x.table_id, @was_hiding = w.has_hidden_rows, @accepts = ISNULL(w.accepts_hidden_rows, 0),
        @count_at = w.count_at,
        @is_backfill = CASE WHEN w.backfill_step IS NULL THEN @is_backfill ELSE 1 END,
        @has_read = CASE WHEN w.capture = N'tracking' OR w.backfilled_rows IS NOT NULL THEN 1 ELSE 0 END
    FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
    JOIN [ssbroker_internal].[watched_tables] AS x ON x.name = w.name
    WHERE w.name = @name;
    IF @@ROWCOUNT = 0 RETURN;

    IF [ssbroker_internal].[has_row_security](@table) = 0
    BEGIN
        IF @was_hiding = 0 AND @accepts = 0 AND @count_at IS NULL RETURN;
        SET @count_at = NULL;
    END
    ELSE IF @is_forced = 0 AND @count_at > SYSUTCDATETIME() RETURN;
    ELSE
    BEGIN
        EXEC [ssbroker_internal].[find_hidden_rows] @name, @table, @is_hiding OUTPUT, @stores_error = 1;
        -- The pump sends nothing while it counts. So it counts a larger table less often, and a very large one only for
        -- a reason.
        SET @rows = [ssbroker_internal].[estimated_rows](@table);
        SET @count_at = CASE
            WHEN @rows > 1000000 AND @is_hiding IS NOT NULL THEN '99990101'
            ELSE DATEADD(second, @rows / 10000, SYSUTCDATETIME())
            END;
        -- A backfill waits for the answer. Otherwise the last one stands.
        IF @is_hiding IS NULL AND @is_backfill = 0 SET @is_hiding = @was_hiding;
    END;

    -- An acceptance ends when no row is hidden any more. The copies then lack the rows that have become visible.
    IF @is_hiding = 0 AND @accepts = 1
        UPDATE [ssbroker_internal].[watches]
        SET accepts_hidden_rows = 0
        WHERE name = @name;
    -- A watch that has read its table without knowing, as before version 6, may have missed the rows that are hidden
    -- now.
    IF @is_hiding = 1 AND @is_backfill = 1
        OR @has_read = 1
            AND (@is_hiding = 1 AND @was_hiding IS NULL OR @is_hiding = 0 AND @was_hiding = 1 AND @accepts = 1)
        EXEC [ssbroker_internal].[note_hidden_rows] @name;
    UPDATE [ssbroker_internal].[watches]
    SET has_hidden_rows = @is_hiding, count_at = @count_at
    WHERE name = @name;
END;
GO
-- TRUNCATE, SWITCH and bulk loads fire no trigger, but they change the number of rows. The caller has locked the
-- watch's row and its table, so that no write is under way.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[check_rows] @name nvarchar(100) AS
BEGIN
    SET NOCOUNT ON;
    UPDATE [ssbroker_internal].[watches]
    SET stale_level = 2,
        stale_reason = N'rows were added or removed without its trigger, as by TRUNCATE, SWITCH or a bulk load'
    WHERE name = @name
        AND ISNULL(stale_level, 0) < 2
        AND [ssbroker_internal].[rows_of](table_id) <> expected_rows + (
            SELECT ISNULL(SUM(added_rows), 0)
            FROM [ssbroker_internal].[watch_notes] WITH (ROWLOCK, READCOMMITTEDLOCK)
            WHERE watch_name = @name);
END;
GO
-- How many more rows the table of a watch has than its trigger has counted. It takes no lock, so a write that is under
-- way also makes a difference.
CREATE OR ALTER FUNCTION [ssbroker_internal].[uncounted_rows] (@name nvarchar(100)) RETURNS bigint AS
BEGIN
    RETURN (
        SELECT [ssbroker_internal].[rows_of](table_id) - expected_rows
        FROM [ssbroker_internal].[watches] WITH (NOLOCK)
        WHERE name = @name
    ) - (
        SELECT ISNULL(SUM(added_rows), 0)
        FROM [ssbroker_internal].[watch_notes] WITH (NOLOCK)
        WHERE watch_name = @name
    );
END;
GO
-- The pump calls this to make a watch stale for good if the numbers still differ while its table is locked. It does not
-- wait for that lock. It also looks for hidden rows.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[check_row_counts] AS
BEGIN
    SET NOCOUNT ON;
    SET LOCK_TIMEOUT 0;
    DECLARE @name nvarchar(100), @is_counted bit, @may_hide bit, @reader nvarchar(300), @rows bigint;
    DECLARE counted CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT name,
            CASE WHEN expected_rows IS NOT NULL AND ISNULL(stale_level, 0) < 2 THEN 1 ELSE 0 END,
            CASE
                WHEN has_hidden_rows = 0 AND count_at IS NULL THEN [ssbroker_internal].[has_row_security](table_id)
                ELSE 1
                END
        FROM [ssbroker_internal].[watches] WITH (NOLOCK);
    OPEN counted;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM counted INTO @name, @is_counted, @may_hide;
        IF @@FETCH_STATUS <> 0 BREAK;

        BEGIN TRY
            IF @may_hide = 1 EXEC [ssbroker_internal].[check_hidden_rows] @name;
            IF @is_counted = 1 AND [ssbroker_internal].[uncounted_rows](@name) <> 0
            BEGIN
                SET @reader = N'[ssbroker_internal].' + QUOTENAME(N'read:' + @name);
                BEGIN TRANSACTION;
                EXEC @reader 0, @rows OUTPUT, @only_locks = 1;
                EXEC [ssbroker_internal].[check_rows] @name;
                COMMIT;
            END;
        END TRY
        BEGIN CATCH
            -- Usually the table is in use, or watch_problems reports what has become of it.
            IF XACT_STATE() <> 0 ROLLBACK;
            EXEC [ssbroker_internal].[store_error] N'check_row_counts', @name;
        END CATCH;
    END;
END;
GO
-- Adds a fence to the log (see 15-pump.sql), so that no consumer gets a later event of the watch before all earlier
-- ones.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[append_fence] @name nvarchar(100), @number bigint AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @service nvarchar(256) = N'//ssbroker/watch/' + @name;
    INSERT INTO [ssbroker_internal].[outgoing] WITH (ROWLOCK)
        (number, route, lane, from_service_name, to_service_name, contract_name, message_type_name)
    SELECT @number, [ssbroker_internal].[route_of](N'//ssbroker/pump', @service, N'DEFAULT', NULL), fence_lane,
        N'//ssbroker/pump', @service, N'DEFAULT', N''
    FROM [ssbroker_internal].[codes];
END;
GO
-- Ends the staleness that the queues of a watch have caused.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[forget_missed_events] @name nvarchar(100) AS
BEGIN
    SET NOCOUNT ON;
    DELETE FROM [ssbroker_internal].[removed_watches]
    WHERE name = @name OR name IN (SELECT name FROM [ssbroker_internal].[watch_queues] WHERE watch_name = @name);
END;
GO
-- Starts a backfill from the first row. With @is_reload, the event `t` first tells the consumers to empty their copies.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[start_backfill] @name nvarchar(100), @is_reload bit AS
BEGIN
    SET NOCOUNT ON;
    UPDATE [ssbroker_internal].[watches]
    SET backfill_step = 1000, backfilled_rows = 0, count_at = NULL
    WHERE name = @name;
    IF @is_reload = 0 RETURN;

    DECLARE @service nvarchar(256) = N'//ssbroker/watch/' + @name, @number bigint;
    EXEC [ssbroker_internal].[take_numbers] 3, @number OUTPUT;
    INSERT INTO [ssbroker_internal].[outgoing] WITH (ROWLOCK)
        (number, route, lane, from_service_name, to_service_name, contract_name, message_type_name, message_body)
    SELECT @number + 1, [ssbroker_internal].[route_of](N'//ssbroker/pump', @service, N'DEFAULT', NULL), 0,
        N'//ssbroker/pump', @service, N'DEFAULT', N'DEFAULT',
        CAST(CONCAT(N'{"op":"t","before":null,"after":null,"source":{"db":"', STRING_ESCAPE(DB_NAME(), 'json'),
            N'","schema":"', STRING_ESCAPE(schema_name, 'json'), N'","table":"', STRING_ESCAPE(table_name, 'json'),
            N'","seq":', @number + 1, N'},"ts_ms":', DATEDIFF_BIG(millisecond, '19700101', SYSUTCDATETIME()), N'}')
            AS varbinary(max))
    FROM [ssbroker_internal].[watches]
    WHERE name = @name;

    UPDATE [ssbroker_internal].[watches]
    SET reload_seq = @number + 1
    WHERE name = @name;
    EXEC [ssbroker_internal].[forget_missed_events] @name;

    -- Change tracking uses one conversation, which keeps the order by itself.
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[watches] WHERE name = @name AND capture = N'tracking') RETURN;
    EXEC [ssbroker_internal].[append_fence] @name, @number;
    SET @number += 2;
    EXEC [ssbroker_internal].[append_fence] @name, @number;
END;
GO
-- A TRUNCATE only sets the table's begin_version to the current version. That is noticed if the current version is
-- greater, so this procedure commits a tracked change where it is not. The marker does not stay tracked, because that
-- would keep an administrator from disabling change tracking in the database.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[advance_version] @begin_version bigint AS
BEGIN
    SET NOCOUNT ON;
    IF ISNULL(CHANGE_TRACKING_CURRENT_VERSION() - @begin_version, 1) <> 0 RETURN;
    DECLARE @marker int = OBJECT_ID(N'ssbroker_internal.tracking_marker');
    BEGIN TRANSACTION;
    EXEC [ssbroker_internal].[lock_pump] 'Exclusive';
    IF NOT EXISTS (SELECT 1 FROM sys.change_tracking_tables WHERE object_id = @marker)
        ALTER TABLE [ssbroker_internal].[tracking_marker] ENABLE CHANGE_TRACKING;
    COMMIT;

    EXEC (N'DELETE FROM [ssbroker_internal].[tracking_marker];
        INSERT INTO [ssbroker_internal].[tracking_marker] VALUES (1);');
    BEGIN TRANSACTION;
    EXEC [ssbroker_internal].[lock_pump] 'Exclusive';
    IF EXISTS (SELECT 1 FROM sys.change_tracking_tables WHERE object_id = @marker)
        ALTER TABLE [ssbroker_internal].[tracking_marker] DISABLE CHANGE_TRACKING;
    COMMIT;
END;
GO
-- Creates what is missing of the user, the queue and the service of a watch or a subscriber. A dialog has the
-- permissions of its sending service's owner, so each service has an owner who can send to no other service.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[create_queue] @name nvarchar(100), @only_user bit = 0 AS
BEGIN
    SET NOCOUNT ON;
    -- Only Windows accounts can have a backslash in their name.
    DECLARE @user sysname = LEFT(N'ssbroker_watch_' + REPLACE(@name, NCHAR(92), N'%5C'), 128),
        @service sysname = N'//ssbroker/watch/' + @name, @queue nvarchar(300) = N'[ssbroker_watch].' + QUOTENAME(@name),
        @sql nvarchar(max), @problem nvarchar(2048);
    SELECT @problem = CONCAT(
        N'The name ', REPLACE(@user, N'%', N'%%'), N' belongs to a role, or to a user who can log in. Rename it first.')
    FROM sys.database_principals
    WHERE name = @user AND (type <> 'S' OR authentication_type <> 0);
    IF @problem IS NOT NULL THROW 50000, @problem, 1;
    SET @sql = N'CREATE USER ' + QUOTENAME(@user) + N' WITHOUT LOGIN;';
    IF USER_ID(@user) IS NULL EXEC (@sql);
    IF @only_user = 1 RETURN;

    SET @sql = N'CREATE QUEUE ' + @queue + N' WITH POISON_MESSAGE_HANDLING (STATUS = OFF);';
    IF OBJECT_ID(@queue, N'SQ') IS NULL EXEC (@sql);
    SET @sql = N'CREATE SERVICE ' + QUOTENAME(@service) + N' AUTHORIZATION ' + QUOTENAME(@user) + N' ON QUEUE ' + @queue
        + N' ([DEFAULT]);';
    IF NOT EXISTS (SELECT 1 FROM sys.services WHERE name = @service) EXEC (@sql);

    -- In version 1 the pump owned the service. Changing the owner drops the permissions on it, so SEND is granted
    -- again.
    IF EXISTS (SELECT 1 FROM sys.services WHERE name = @service AND principal_id = USER_ID(N'ssbroker_pump'))
    BEGIN
        SET @sql = N'ALTER AUTHORIZATION ON SERVICE::' + QUOTENAME(@service) + N' TO ' + QUOTENAME(@user) + N';';
        DECLARE @grant nvarchar(max);
        DECLARE grants CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
            SELECT CASE p.state WHEN 'D' THEN N'DENY' ELSE N'GRANT' END + N' SEND ON SERVICE::' + QUOTENAME(@service)
                + N' TO ' + QUOTENAME(USER_NAME(p.grantee_principal_id)) + N';'
            FROM sys.database_permissions AS p
            JOIN sys.services AS s ON s.service_id = p.major_id
            WHERE p.class = 17 AND p.type = 'SN' AND s.name = @service AND p.grantee_principal_id <> USER_ID(@user);
        OPEN grants;
        WHILE 1 = 1
        BEGIN
            FETCH NEXT FROM grants INTO @grant;
            IF @@FETCH_STATUS <> 0 BREAK;
            SET @sql += @grant;
        END;
        EXEC (@sql);
    END;

    SET @sql = N'GRANT VIEW DEFINITION ON ' + @queue + N' TO [ssbroker_monitor];';
    IF DATABASE_PRINCIPAL_ID(N'ssbroker_monitor') IS NOT NULL AND NOT EXISTS (
        SELECT 1
        FROM sys.database_permissions
        WHERE class = 1
            AND state = 'D'
            AND major_id = OBJECT_ID(@queue)
            AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N'ssbroker_monitor'))
        EXEC (@sql);
END;
GO
-- How stale a watch would be with this table and these options, and why. It changes nothing and locks nothing.
-- A queue that has missed events does not count here, because the capture can continue where it is.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[assess_change]
    @name nvarchar(100), @table int, @operations nvarchar(3), @has_all_columns bit, @filter nvarchar(max),
    @level tinyint OUTPUT, @reason nvarchar(2048) OUTPUT
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @is_same bit;
    SELECT @is_same = CASE
        WHEN w.operations = @operations
            AND ISNULL(w.row_filter, N'') = ISNULL(@filter, N'') COLLATE Latin1_General_BIN2
            AND @table = CASE WHEN x.is_recorded = 1 THEN x.bound_id ELSE ISNULL(x.bound_id, x.named_id) END
            THEN 1
        ELSE 0
        END
    FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
    JOIN [ssbroker_internal].[watched_tables] AS x ON x.name = w.name
    WHERE w.name = @name;

    SELECT @level = 0, @reason = NULL;
    SELECT TOP (1) @level = stale_level,
        @reason = CASE WHEN kind LIKE '%column' THEN N'its columns have changed' ELSE reason END
    FROM [ssbroker_internal].[watch_problems]
    WHERE watch_name = @name AND kind <> 'queue' AND (kind <> 'new column' OR @has_all_columns = 1)
    ORDER BY stale_level DESC;
    -- Objects without a row are left when a test suite empties all tables.
    IF @is_same = 0
        OR @is_same IS NULL AND ISNULL(
            OBJECT_ID(N'ssbroker_watch.' + QUOTENAME(@name), N'SQ'),
            OBJECT_ID(N'ssbroker_internal.' + QUOTENAME(N'read:' + @name), N'P')) IS NOT NULL
        SELECT @level = 2, @reason = ISNULL(@reason, N'its table or its options have changed');
END;
GO
-- What a script sends for a watch that is stale at @level: nothing (0), a backfill (1) or a reload (2). @repair is one
-- of these:
--   'auto'  a backfill or a reload, as the level needs, if the watch captures all statements
--   'force' a reload
--   'never' nothing, and the watch is no longer stale
--   'later' nothing, and the watch stays stale
-- @backfill is 'never', 'again', or 'once' for a watch that has never had one.
CREATE OR ALTER FUNCTION [ssbroker_internal].[repair_of] (
    @name nvarchar(100), @capture nvarchar(8), @operations nvarchar(3), @level tinyint, @repair varchar(5),
    @backfill varchar(5)
) RETURNS tinyint AS
BEGIN
    DECLARE @backfills bit = CASE
        WHEN @repair = 'auto' AND @level = 1 AND LEN(@operations) = 3
            OR @backfill = 'again'
            OR @backfill = 'once' AND NOT EXISTS (
                SELECT 1
                FROM [ssbroker_internal].[watches] WITH (NOLOCK)
                WHERE name = @name AND backfilled_rows IS NOT NULL)
            THEN 1
        ELSE 0
        END;
    IF @backfills = 1 AND EXISTS (SELECT 1 FROM [ssbroker_internal].[removed_watches] WITH (NOLOCK) WHERE name = @name)
        SET @level = 2;

    RETURN CASE
        WHEN @repair = 'force' OR @repair = 'auto' AND @level = 2 AND (LEN(@operations) = 3 OR @capture = N'tracking')
            THEN 2
        ELSE @backfills
        END;
END;
GO
-- Whether the table may have other rows than the trigger has counted. It takes no lock, so it looks for half a second
-- for a moment without a running write. The server's number can include the rows of open transactions or not.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[suspect_rows] @name nvarchar(100), @is_suspect bit OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @checks int = 0, @uncounted bigint, @uncommitted bigint;
    WHILE 1 = 1
    BEGIN
        SELECT @checks += 1,
            @uncounted = ISNULL([ssbroker_internal].[uncounted_rows](@name), 0),
            @uncommitted = (
                SELECT ISNULL(SUM(added_rows), 0)
                FROM [ssbroker_internal].[watch_notes] WITH (NOLOCK)
                WHERE watch_name = @name
            ) - (
                SELECT ISNULL(SUM(added_rows), 0)
                FROM [ssbroker_internal].[watch_notes] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
                WHERE watch_name = @name
            );
        SET @is_suspect = CASE WHEN @uncounted IN (0, -@uncommitted) THEN 0 ELSE 1 END;
        IF @is_suspect = 0 OR @checks > 20 RETURN;
        WAITFOR DELAY '00:00:00.025';
    END;
END;
GO
-- Whether a watch that is not stale has everything that a script would create, so that the script need not lock its
-- table. The procedure `read:NAME` states the fingerprint of the script that wrote it.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[check_intact]
    @name nvarchar(100), @table int, @user sysname, @fingerprint nvarchar(64), @has_queue bit, @is_intact bit OUTPUT
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @trigger int, @is_tracking bit, @is_suspect bit;
    SELECT @trigger = x.trigger_id, @is_tracking = CASE w.capture WHEN N'tracking' THEN 1 ELSE 0 END
    FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
    JOIN [ssbroker_internal].[watched_tables] AS x ON x.name = w.name
    WHERE w.name = @name AND x.is_recorded = 1;
    SET @is_intact = 0;

    IF @is_tracking IS NULL OR NOT EXISTS (
        SELECT 1
        FROM sys.sql_modules WITH (NOLOCK)
        WHERE object_id = OBJECT_ID(N'ssbroker_internal.' + QUOTENAME(N'read:' + @name))
            AND CHARINDEX(@fingerprint, definition) > 0)
        RETURN;

    IF OBJECT_ID(N'ssbroker_internal.' + QUOTENAME(N'position:' + @name)) IS NULL
        OR @is_tracking = 1 AND OBJECT_ID(N'ssbroker_internal.' + QUOTENAME(N'changes:' + @name)) IS NULL
        OR NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[watched_columns] WITH (NOLOCK) WHERE watch_name = @name)
        RETURN;

    IF NOT EXISTS (
            SELECT 1
            FROM sys.database_role_members WITH (NOLOCK)
            WHERE role_principal_id = DATABASE_PRINCIPAL_ID(N'ssbroker_capture')
                AND member_principal_id = USER_ID(@user))
        OR (
            SELECT COUNT(*)
            FROM sys.database_permissions WITH (NOLOCK)
            WHERE class = 1
                AND major_id = @table
                AND minor_id = 0
                AND grantee_principal_id = USER_ID(@user)
                AND state = 'G'
                AND permission_name IN (N'SELECT', N'VIEW CHANGE TRACKING')) <= @is_tracking
        RETURN;

    -- The trigger can become the first one.
    IF EXISTS (
        SELECT 1
        FROM sys.trigger_events AS ours WITH (NOLOCK)
        WHERE ours.object_id = @trigger AND NOT EXISTS (
            SELECT 1
            FROM sys.triggers AS t WITH (NOLOCK)
            JOIN sys.trigger_events AS e WITH (NOLOCK) ON e.object_id = t.object_id
            WHERE t.parent_id = @table AND e.type = ours.type AND e.is_first = 1))
        RETURN;

    -- A guard is no longer needed.
    IF EXISTS (
        SELECT trigger_id
        FROM [ssbroker_internal].[cascade_guards]
        WHERE watch_name = @name
        EXCEPT
        SELECT trigger_id
        FROM [ssbroker_internal].[needed_guards](@name, @table))
        RETURN;

    -- An older pump sends to the queue although there is none.
    IF @has_queue = 0 AND EXISTS (
        SELECT 1
        FROM [ssbroker_internal].[dialogs] WITH (NOLOCK)
        WHERE to_service_name = N'//ssbroker/watch/' + @name)
        RETURN;
    EXEC [ssbroker_internal].[suspect_rows] @name, @is_suspect OUTPUT;
    SET @is_intact = 1 - @is_suspect;
END;
GO
-- Logs the changes that a watch has yet to read from change tracking, before its capture starts anew. The table stays
-- locked until the caller commits, so either the old or the new capture gets every write. A watch that cannot read its
-- table is left as it is.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[drain_tracking] @name nvarchar(100), @table int AS
BEGIN
    SET NOCOUNT ON;
    IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[watched_tables] WHERE name = @name AND named_id = @table)
        OR EXISTS (
            SELECT 1
            FROM [ssbroker_internal].[watch_problems]
            WHERE watch_name = @name AND kind NOT IN ('queue', 'new column'))
        RETURN;

    DECLARE @reader nvarchar(300) = N'[ssbroker_internal].' + QUOTENAME(N'read:' + @name),
        @rows bigint,
        @lock nvarchar(max) = N'DECLARE @found bit; SELECT TOP (1) @found = 1 FROM '
            + QUOTENAME(OBJECT_SCHEMA_NAME(@table)) + N'.' + QUOTENAME(OBJECT_NAME(@table))
            + N' WITH (TABLOCKX, HOLDLOCK);';
    IF OBJECT_ID(@reader, N'P') IS NULL RETURN;

    EXEC (@lock);
    WHILE ISNULL(@rows, 1) > 0
    BEGIN
        SET @rows = 0;
        EXEC @reader 0, @rows OUTPUT;
    END;
END;
GO
-- The first step of adding or refreshing a watch, in the transaction of that script. It stores the options, and ends
-- the old capture if that was on another table or in another mode. @level and @reason say how stale the watch is.
-- Change tracking that the watch no longer needs stays enabled, because another program may read it. The watch stops
-- owning it.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[begin_change]
    @name nvarchar(100), @table int, @capture nvarchar(8), @operations nvarchar(3), @key_column sysname,
    @has_all_columns bit, @filter nvarchar(max), @owns_table bit, @owns_database bit, @level tinyint OUTPUT,
    @reason nvarchar(2048) OUTPUT, @has_queue bit = 1
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @old_capture nvarchar(8), @old_key sysname, @trigger int, @sql nvarchar(max), @number bigint;
    SELECT @old_capture = capture, @old_key = key_column
    FROM [ssbroker_internal].[watches] WITH (UPDLOCK, HOLDLOCK)
    WHERE name = @name;
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[subscribers] WHERE queue_name = @name)
        THROW 50000, N'A subscriber of another watch has a queue with this name. Choose another name with --as.', 1;
    EXEC [ssbroker_internal].[assess_change]
        @name, @table, @operations, @has_all_columns, @filter, @level OUTPUT, @reason OUTPUT;
    IF @old_capture IS NOT NULL AND @owns_table = 1
        SELECT @level = 2, @reason = ISNULL(@reason, N'change tracking was disabled on its table');
    IF @old_capture <> @capture SELECT @level = 2, @reason = N'its capture mode has changed';

    IF @has_queue = 1
    BEGIN
        DELETE FROM [ssbroker_internal].[queueless_watches]
        WHERE name = @name;
        IF @@ROWCOUNT > 0
            INSERT INTO [ssbroker_internal].[removed_watches] (name)
            SELECT @name
            EXCEPT
            SELECT name
            FROM [ssbroker_internal].[removed_watches] WITH (UPDLOCK, HOLDLOCK)
            WHERE name = @name;
    END
    ELSE
    BEGIN
        EXEC [ssbroker_internal].[lock_pump] 'Exclusive';
        IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[queueless_watches] WHERE name = @name)
            INSERT INTO [ssbroker_internal].[queueless_watches] (name, route)
            VALUES (@name,
                [ssbroker_internal].[route_of](N'//ssbroker/pump', N'//ssbroker/watch/' + @name, N'DEFAULT', NULL));
    END;

    SELECT @trigger = object_id
    FROM sys.triggers
    WHERE name = N'ssbroker_watch_' + @name AND (parent_id <> @table OR @capture = N'tracking');
    SET @sql = N'DROP TRIGGER ' + QUOTENAME(OBJECT_SCHEMA_NAME(@trigger)) + N'.' + QUOTENAME(OBJECT_NAME(@trigger));
    IF @sql IS NOT NULL EXEC (@sql);

    -- The one conversation of change tracking must not overtake the trigger's sixteen. The other direction gets its
    -- fence at the end.
    IF @old_capture = N'trigger' AND @capture = N'tracking'
    BEGIN
        EXEC [ssbroker_internal].[take_numbers] 1, @number OUTPUT;
        EXEC [ssbroker_internal].[append_fence] @name, @number;
    END;

    IF @old_capture = N'tracking' AND (@capture = N'trigger' OR ISNULL(@old_key, N'') <> ISNULL(@key_column, N''))
        EXEC [ssbroker_internal].[drain_tracking] @name, @table;
    IF @capture = N'trigger'
        UPDATE [ssbroker_internal].[watches]
        SET tracked_version = NULL, begin_version = NULL
        WHERE name = @name;

    -- Every watch that needs change tracking which a watch has enabled owns it.
    IF @capture = N'tracking'
        SELECT @owns_table = ISNULL(
                MAX(CASE WHEN ISNULL(x.bound_id, x.named_id) = @table THEN w.owns_table_tracking + 0 ELSE 0 END),
                0) | @owns_table,
            @owns_database = ISNULL(MAX(w.owns_database_tracking + 0), 0) | @owns_database
        FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
        JOIN [ssbroker_internal].[watched_tables] AS x ON x.name = w.name;

    IF @old_capture IS NULL
        INSERT INTO [ssbroker_internal].[watches] (name, schema_name, table_name, capture, operations, has_all_columns,
            owns_table_tracking, owns_database_tracking, has_hidden_rows)
        VALUES (@name, N'', N'', @capture, N'', 0, 0, 0, 0);

    -- The count of a watch that has recorded nothing, or another table, means nothing.
    UPDATE [ssbroker_internal].[watches]
    SET schema_name = OBJECT_SCHEMA_NAME(@table),
        table_name = OBJECT_NAME(@table),
        capture = @capture,
        operations = @operations,
        key_column = @key_column,
        has_all_columns = @has_all_columns,
        row_filter = @filter,
        owns_table_tracking = @owns_table,
        owns_database_tracking = @owns_database,
        reloaded = NULL,
        expected_rows = CASE
            WHEN EXISTS (
                SELECT 1
                FROM [ssbroker_internal].[watched_tables] AS x
                WHERE x.name = @name AND x.is_recorded = 1 AND x.bound_id = @table)
                THEN expected_rows
            END
    WHERE name = @name;
END;
GO
-- Gives a watch exactly the cascade guards that it needs, after begin_change. It locks only the tables that change.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[update_guards] @name nvarchar(100), @table int AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @unwanted TABLE (id int NOT NULL);
    INSERT INTO @unwanted
    SELECT trigger_id
    FROM [ssbroker_internal].[cascade_guards]
    WHERE watch_name = @name
    EXCEPT
    SELECT trigger_id
    FROM [ssbroker_internal].[needed_guards](@name, @table);

    DECLARE @id int, @sql nvarchar(max);
    WHILE EXISTS (SELECT 1 FROM @unwanted)
    BEGIN
        SET @id = (SELECT MIN(id) FROM @unwanted);
        SET @sql = N'DROP TRIGGER ' + QUOTENAME(OBJECT_SCHEMA_NAME(@id)) + N'.' + QUOTENAME(OBJECT_NAME(@id));
        EXEC (@sql);
        DELETE FROM @unwanted
        WHERE id = @id;
    END;

    DECLARE @schema_name sysname, @table_name sysname, @number int = 0, @guard nvarchar(600);
    DECLARE unguarded CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT schema_name, table_name
        FROM [ssbroker_internal].[needed_guards](@name, @table)
        WHERE trigger_id IS NULL
        ORDER BY schema_name, table_name;
    OPEN unguarded;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM unguarded INTO @schema_name, @table_name;
        IF @@FETCH_STATUS <> 0 BREAK;
        SET @guard = NULL;
        WHILE @guard IS NULL OR OBJECT_ID(@guard) IS NOT NULL
        BEGIN
            SET @number += 1;
            SET @guard = QUOTENAME(@schema_name) + N'.' + QUOTENAME(CONCAT(N'ssbroker_cascade_', @number, N'_', @name));
        END;
        SET @sql = CONCAT(N'CREATE TRIGGER ', @guard, N' ON ', QUOTENAME(@schema_name), N'.', QUOTENAME(@table_name),
            N' AFTER DELETE AS SET NOCOUNT ON;');
        EXEC (@sql);
    END;

    UPDATE [ssbroker_internal].[watches]
    SET guards_modified = (SELECT MAX(modify_date) FROM [ssbroker_internal].[cascade_guards] WHERE watch_name = @name)
    WHERE name = @name;
END;
GO
-- The last step, when the new trigger has locked the table. It records the table, and starts what repair_of says.
-- @has_missed says that the script is also to repair a queue that has missed events.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[finish_change]
    @name nvarchar(100), @table int, @level tinyint, @reason nvarchar(2048), @repair varchar(5), @backfill varchar(5),
    @has_missed bit = 0
AS
BEGIN
    SET NOCOUNT ON;
    EXEC [ssbroker_internal].[check_rows] @name;
    SELECT TOP (1) @level = stale_level, @reason = stale_reason
    FROM (
        SELECT stale_level, stale_reason
        FROM [ssbroker_internal].[watches]
        WHERE name = @name
        UNION ALL
        SELECT stale_level, stale_reason
        FROM [ssbroker_internal].[watch_notes] WITH (ROWLOCK, READCOMMITTEDLOCK)
        WHERE watch_name = @name
    ) AS found
    WHERE stale_level > @level
    ORDER BY stale_level DESC;
    DELETE FROM [ssbroker_internal].[watch_notes] WITH (ROWLOCK)
    WHERE watch_name = @name;

    DECLARE @is_tracking bit, @is_complete bit, @done tinyint, @number bigint, @sql nvarchar(max);
    SELECT @is_tracking = CASE capture WHEN N'tracking' THEN 1 ELSE 0 END,
        @is_complete = CASE LEN(operations) WHEN 3 THEN 1 ELSE 0 END,
        @done = [ssbroker_internal].[repair_of](
            @name, capture, operations, CASE @has_missed WHEN 1 THEN 2 ELSE @level END, @repair, @backfill)
    FROM [ssbroker_internal].[watches]
    WHERE name = @name;

    UPDATE [ssbroker_internal].[watches]
    SET table_id = @table,
        table_created = (SELECT create_date FROM sys.tables WHERE object_id = @table),
        key_created = (SELECT create_date FROM sys.key_constraints WHERE parent_object_id = @table AND type = 'PK'),
        trigger_modified = (
            SELECT modify_date
            FROM sys.triggers
            WHERE parent_id = @table AND name = N'ssbroker_watch_' + @name),
        broker_guid = (SELECT service_broker_guid FROM sys.databases WHERE database_id = DB_ID()),
        expected_rows =
            CASE WHEN @is_tracking = 0 AND @is_complete = 1 THEN [ssbroker_internal].[estimated_rows](@table) END,
        accepts_hidden_rows = CASE WHEN @repair = 'never' THEN 1 WHEN @done = 0 THEN accepts_hidden_rows END,
        count_at = NULL,
        stale_level = CASE WHEN @repair = 'later' THEN @level END,
        stale_reason = CASE WHEN @repair = 'later' THEN @reason END,
        last_repair = @done,
        failing_since = NULL,
        retry_at = NULL,
        last_error = NULL
    WHERE name = @name;

    IF @is_tracking = 1
        UPDATE [ssbroker_internal].[watches]
        SET tracked_version = CHANGE_TRACKING_CURRENT_VERSION(),
            begin_version = (SELECT begin_version FROM sys.change_tracking_tables WHERE object_id = @table)
        WHERE name = @name AND (tracked_version IS NULL OR @done = 2 OR @level = 2 AND @repair = 'never');

    -- A delete that was listed before the reload could otherwise follow the row that has taken its key since.
    SET @sql = N'DELETE FROM [ssbroker_internal].' + QUOTENAME(N'changes:' + @name) + N';';
    IF @is_tracking = 1 AND @done = 2 EXEC (@sql);
    IF @repair = 'never' OR @repair = 'auto' AND @has_missed = 1 EXEC [ssbroker_internal].[forget_missed_events] @name;
    DECLARE @is_reload bit = @done / 2;
    IF @done > 0 EXEC [ssbroker_internal].[start_backfill] @name, @is_reload;

    -- A changed key can move a row to another conversation.
    IF @is_tracking = 0 AND @level = 2 AND @done < 2 AND @repair <> 'later'
    BEGIN
        EXEC [ssbroker_internal].[take_numbers] 1, @number OUTPUT;
        EXEC [ssbroker_internal].[append_fence] @name, @number;
    END;
END;
GO
-- Removes each fence whose earlier events have all been consumed. @is_waiting says that a fence is left.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[pass_fences] @is_busy bit OUTPUT, @is_waiting bit OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @fence_hold int = (SELECT fence_hold FROM [ssbroker_internal].[codes]);
    SET @is_waiting = (SELECT COUNT(*) FROM [ssbroker_internal].[outgoing] WITH (NOLOCK) WHERE hold_id = @fence_hold);
    IF @is_waiting = 0 RETURN;

    DECLARE @now datetime2(3) = SYSUTCDATETIME(), @number bigint, @route binary(32), @service nvarchar(256),
        @sql nvarchar(max), @is_blocked bit;
    -- `stored` is the time of the fence's last check.
    DECLARE fences CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT f.number, f.route, f.to_service_name
        FROM [ssbroker_internal].[outgoing] AS f WITH (ROWLOCK, FORCESEEK ([ix_outgoing_hold] (hold_id)))
        WHERE f.hold_id = @fence_hold
            AND f.stored <= DATEADD(millisecond, -100, @now)
            AND NOT EXISTS (
                SELECT 1
                FROM [ssbroker_internal].[outgoing] AS e WITH (ROWLOCK, FORCESEEK ([ix_outgoing_hold] (hold_id)))
                WHERE e.hold_id = @fence_hold AND e.route = f.route AND e.number < f.number);
    OPEN fences;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM fences INTO @number, @route, @service;
        IF @@FETCH_STATUS <> 0 BREAK;

        -- A message that a consumer is handling is locked, so the query fails instead of finding it.
        SELECT @is_blocked = 0, @sql = NULL;
        SELECT @sql = N'SET LOCK_TIMEOUT 0;
            SELECT TOP (1) @found = 1
            FROM ' + QUOTENAME(OBJECT_SCHEMA_NAME(service_queue_id)) + N'.'
                + QUOTENAME(OBJECT_NAME(service_queue_id)) + N' WITH (READCOMMITTEDLOCK)
            WHERE status <> 0 AND status <> 3 AND message_type_name = N''DEFAULT'';'
        FROM sys.services
        WHERE name = @service;

        BEGIN TRY
            IF @sql IS NOT NULL EXEC sp_executesql @sql, N'@found bit OUTPUT', @is_blocked OUTPUT;
        END TRY
        BEGIN CATCH
            SET @is_blocked = 1;
            EXEC [ssbroker_internal].[store_error] N'pass_fences', @service;
        END CATCH;

        IF @is_blocked = 0 AND OBJECT_ID(N'ssbroker.work_items', N'U') IS NOT NULL
            SELECT TOP (1) @is_blocked = 1
            FROM [ssbroker].[work_items] WITH (NOLOCK)
            WHERE service_name = @service;

        IF @is_blocked = 0 AND OBJECT_ID(N'ssbroker.retries', N'U') IS NOT NULL
            SELECT TOP (1) @is_blocked = 1
            FROM [ssbroker].[retries] WITH (NOLOCK)
            WHERE service_name = @service;

        IF @is_blocked = 0
            SELECT TOP (1) @is_blocked = 1
            FROM sys.transmission_queue WITH (NOLOCK)
            WHERE to_service_name = @service AND message_type_name = N'DEFAULT';

        IF @is_blocked = 0
            SELECT TOP (1) @is_blocked = 1
            FROM (
                SELECT 0
                UNION ALL
                SELECT id
                FROM [ssbroker_internal].[held_lanes]
                WHERE route = @route
            ) AS h (id)
            JOIN [ssbroker_internal].[outgoing] AS o WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) ON o.hold_id = h.id
            WHERE o.route = @route AND o.number < @number;

        IF @is_blocked = 1
            UPDATE [ssbroker_internal].[outgoing] WITH (ROWLOCK)
            SET stored = @now
            WHERE number = @number;
        ELSE
        BEGIN
            UPDATE [ssbroker_internal].[held_lanes]
            SET retry_at = @now
            WHERE route = @route;
            DELETE FROM [ssbroker_internal].[outgoing] WITH (ROWLOCK)
            WHERE number = @number;
            SET @is_busy = 1;
        END;
    END;
END;
GO
-- The state of the watches for `watch list`, `doctor` and the activator, without any event: the watches, and then their
-- queues. With @queue, only the watch that has this queue in ssbroker_watch. It writes no row and keeps no lock on a
-- watched table.
CREATE OR ALTER PROCEDURE [ssbroker].[watch_states] @queue nvarchar(128) = NULL WITH EXECUTE AS 'ssbroker_pump' AS
BEGIN
    SET NOCOUNT ON;
    SET LOCK_TIMEOUT 2000;
    DECLARE @only nvarchar(128) = ISNULL((
            SELECT watch_name
            FROM [ssbroker_internal].[subscribers] WITH (NOLOCK)
            WHERE queue_name = @queue), @queue),
        @name nvarchar(128), @sql nvarchar(max), @checks int = 0;

    -- A wrong number of rows that check_row_counts has yet to confirm. Writes that are under way make the numbers
    -- change, so the difference counts only if they stand still for a quarter of a second. The activator sends alerts,
    -- and waits for certainty.
    DECLARE @miscounted TABLE (
        name nvarchar(100) NOT NULL,
        table_id int NOT NULL,
        table_rows bigint NULL,
        uncounted bigint NULL
    );

    IF @queue IS NULL
        INSERT INTO @miscounted
        SELECT w.name, x.bound_id, [ssbroker_internal].[rows_of](x.bound_id),
            [ssbroker_internal].[uncounted_rows](w.name)
        FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
        JOIN [ssbroker_internal].[watched_tables] AS x ON x.name = w.name
        WHERE x.is_recorded = 1
            AND x.bound_id IS NOT NULL
            AND w.expected_rows IS NOT NULL
            AND ISNULL(w.stale_level, 0) < 2;
    DELETE FROM @miscounted
    WHERE ISNULL(uncounted, 0) = 0;

    -- An open transaction that has added or removed rows has an uncommitted note, which READPAST skips.
    DELETE m
    FROM @miscounted AS m
    WHERE EXISTS (
        SELECT id
        FROM [ssbroker_internal].[watch_notes] WITH (NOLOCK)
        WHERE watch_name = m.name
        EXCEPT
        SELECT id
        FROM [ssbroker_internal].[watch_notes] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
        WHERE watch_name = m.name);

    WHILE @checks < 5 AND EXISTS (SELECT 1 FROM @miscounted)
    BEGIN
        WAITFOR DELAY '00:00:00.050';
        DELETE FROM @miscounted
        WHERE ISNULL([ssbroker_internal].[uncounted_rows](name), 0) <> uncounted
            OR [ssbroker_internal].[rows_of](table_id) <> table_rows;
        SET @checks += 1;
    END;

    -- The watches that may not see every row. A small table is counted now, so that a change of its policy shows at
    -- once.
    DECLARE @filtered TABLE (
        name nvarchar(100) NOT NULL,
        table_id int NOT NULL,
        is_hiding bit NULL,
        needs_all_rows bit NOT NULL
    );

    INSERT INTO @filtered
    SELECT w.name, x.table_id, w.has_hidden_rows,
        CASE WHEN w.capture = N'tracking' AND ISNULL(w.accepts_hidden_rows, 0) = 0 THEN 1 ELSE 0 END
    FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
    JOIN [ssbroker_internal].[watched_tables] AS x ON x.name = w.name
    WHERE w.name = ISNULL(@only, w.name) AND [ssbroker_internal].[has_row_security](x.table_id) = 1;

    DECLARE @table int, @is_hiding bit;
    DECLARE filtered CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT name, table_id
        FROM @filtered
        WHERE @queue IS NULL AND [ssbroker_internal].[estimated_rows](table_id) <= 10000;
    OPEN filtered;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM filtered INTO @name, @table;
        IF @@FETCH_STATUS <> 0 BREAK;
        EXEC [ssbroker_internal].[find_hidden_rows] @name, @table, @is_hiding OUTPUT;
        UPDATE @filtered
        SET is_hiding = ISNULL(@is_hiding, is_hiding)
        WHERE name = @name;
    END;

    DECLARE @problems TABLE (
        watch_name nvarchar(100) NOT NULL,
        kind varchar(10) NOT NULL,
        stale_level tinyint NOT NULL,
        reason nvarchar(2048) NULL
    );

    INSERT INTO @problems
    SELECT watch_name, kind, stale_level, reason
    FROM [ssbroker_internal].[watch_problems]
    WHERE watch_name = ISNULL(@only, watch_name);
    INSERT INTO @problems
    SELECT name, 'missed', 2,
        N'rows were added or removed without its trigger, as by TRUNCATE, SWITCH or a bulk load, '
            + N'unless a long write is still running'
    FROM @miscounted
    WHERE name NOT IN (SELECT watch_name FROM @problems WHERE kind = 'missed' AND stale_level = 2);

    -- This has level 0, because there is nothing to send again until one of these rows changes.
    INSERT INTO @problems
    SELECT name, 'missed', 0, N'row-level security hides rows from it'
    FROM @filtered
    WHERE is_hiding = 1 AND needs_all_rows = 1;

    -- An error can quote a value of the table, so its text is only for a caller who may read the events.
    DECLARE @readable TABLE (watch_name nvarchar(100) NOT NULL, queue nvarchar(600) NOT NULL);
    DECLARE @is_owner int;
    INSERT INTO @readable
    SELECT q.watch_name, N'[ssbroker_watch].' + QUOTENAME(q.name)
    FROM [ssbroker_internal].[watch_queues] AS q
    JOIN [ssbroker_internal].[watches] AS w WITH (NOLOCK) ON w.name = q.watch_name
    WHERE w.name = ISNULL(@only, w.name) AND w.last_error IS NOT NULL;

    EXECUTE AS CALLER;
    SET @is_owner = IS_MEMBER(N'db_owner');
    DELETE FROM @readable
    WHERE ISNULL(HAS_PERMS_BY_NAME(queue, N'OBJECT', N'RECEIVE'), 0) = 0
        AND ISNULL(HAS_PERMS_BY_NAME(queue, N'OBJECT', N'SELECT'), 0) = 0;
    REVERT;

    SELECT w.name, ISNULL(OBJECT_SCHEMA_NAME(x.table_id), w.schema_name) AS [schema],
        ISNULL(OBJECT_NAME(x.table_id), w.table_name) AS [table], w.capture,
        CAST(ISNULL(x.table_id, 0) AS bit) AS has_table,
        OBJECT_ID(N'ssbroker_watch.' + QUOTENAME(w.name), N'SQ') AS queue, x.is_trigger_disabled, w.tracked_version,
        (SELECT min_valid_version FROM sys.change_tracking_tables WHERE object_id = ISNULL(x.bound_id, x.table_id))
            AS min_valid_version,
        DATEDIFF(second, w.reloaded, SYSUTCDATETIME()) AS reloaded_seconds,
        CASE WHEN w.backfill_step IS NOT NULL THEN w.backfilled_rows END AS backfilled,
        CASE
            WHEN w.last_error IS NULL OR @is_owner = 1 THEN w.last_error
            WHEN w.name IN (SELECT watch_name FROM @readable) THEN w.last_error
            ELSE N'Seeing the error needs RECEIVE or SELECT on a queue of the watch.'
            END AS error,
        DATEDIFF(second, w.failing_since, SYSUTCDATETIME()) AS failing_seconds,
        (SELECT MIN(reason) FROM @problems WHERE watch_name = w.name AND kind = 'column') AS changed_column,
        (SELECT MIN(reason) FROM @problems WHERE watch_name = w.name AND kind = 'new column') AS new_column,
        (SELECT TOP (1) reason
            FROM @problems
            WHERE watch_name = w.name AND kind IN ('missed', 'queue')
            ORDER BY stale_level DESC) AS stale_reason,
        CAST((SELECT COUNT(*) FROM @problems WHERE watch_name = w.name AND kind = 'service') AS bit) AS lacks_service,
        CASE WHEN x.named_id IS NULL AND x.bound_id IS NOT NULL THEN w.schema_name + N'.' + w.table_name END
            AS former_name,
        CAST((SELECT COUNT(*) FROM @filtered WHERE name = w.name AND ISNULL(is_hiding, 1) = 1) AS bit)
            AS has_row_security,
        CAST((SELECT COUNT(*) FROM sys.partitions WITH (NOLOCK) WHERE object_id = x.table_id AND partition_number > 1)
            AS bit) AS is_partitioned,
        CAST((SELECT COUNT(*) FROM sys.configurations WHERE name = N'nested triggers' AND CAST(value_in_use AS int) = 0)
            AS bit) AS lacks_nested_triggers,
        CAST((SELECT COUNT(*) FROM [ssbroker_internal].[queueless_watches] WITH (NOLOCK) WHERE name = w.name) AS bit)
            AS is_queueless
    FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
    JOIN [ssbroker_internal].[watched_tables] AS x ON x.name = w.name
    WHERE w.name = ISNULL(@only, w.name)
    ORDER BY w.name;

    DECLARE @queues TABLE (
        name nvarchar(128) NOT NULL,
        id int NOT NULL,
        depth bigint NULL,
        ready int NULL,
        groups int NULL,
        errors int NULL,
        oldest datetime NULL,
        failing int NULL
    );

    INSERT INTO @queues (name, id)
    SELECT name, object_id
    FROM sys.service_queues WITH (NOLOCK)
    WHERE schema_id = SCHEMA_ID(N'ssbroker_watch')
        AND (@queue IS NULL OR object_id = OBJECT_ID(N'ssbroker_watch.' + QUOTENAME(@queue)));

    DECLARE @id int, @ready int, @groups int, @errors int, @oldest datetime, @failing int;
    DECLARE queues CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT name, id
        FROM @queues
        WHERE @queue IS NULL;
    OPEN queues;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM queues INTO @name, @id;
        IF @@FETCH_STATUS <> 0 BREAK;

        SELECT @failing = 0, @sql = N'SELECT @ready = COUNT(*), @groups = COUNT(DISTINCT conversation_group_id),
                @oldest = MIN(message_enqueue_time),
                @errors = SUM(CASE WHEN message_type_name LIKE N''%/ServiceBroker/Error'' THEN 1 ELSE 0 END)
            FROM (
                SELECT TOP (1000) conversation_group_id, message_enqueue_time, message_type_name
                FROM [ssbroker_watch].' + QUOTENAME(@name) + N' WITH (NOLOCK)
                WHERE status = 1
            ) AS first;

            IF @ready > 0 AND OBJECT_ID(N''ssbroker.attempts'', N''U'') IS NOT NULL
                SELECT @failing = COUNT(*)
                FROM [ssbroker].[attempts] AS a WITH (NOLOCK)
                WHERE a.last_reason IS NOT NULL AND EXISTS (
                    SELECT 1
                    FROM [ssbroker_watch].' + QUOTENAME(@name) + N' AS m WITH (NOLOCK)
                    WHERE m.status = 1
                        AND m.conversation_handle = a.conversation_handle
                        AND m.message_sequence_number = a.message_sequence_number);';
        EXEC sp_executesql @sql,
            N'@ready int OUTPUT, @groups int OUTPUT, @errors int OUTPUT, @oldest datetime OUTPUT, @failing int OUTPUT',
            @ready OUTPUT, @groups OUTPUT, @errors OUTPUT, @oldest OUTPUT, @failing OUTPUT;

        UPDATE @queues
        SET ready = @ready,
            groups = @groups,
            errors = @errors,
            oldest = @oldest,
            failing = @failing,
            depth = (
                SELECT SUM(p.rows)
                FROM sys.internal_tables AS t WITH (NOLOCK)
                JOIN sys.partitions AS p WITH (NOLOCK) ON p.object_id = t.object_id
                WHERE t.parent_object_id = @id AND p.index_id = 1)
        WHERE id = @id;
    END;

    -- The events that have left their queue without being handled. `since` is when they died, or when they were due.
    DECLARE @stored TABLE (
        service nvarchar(512) NOT NULL,
        dead bigint NOT NULL,
        retrying bigint NOT NULL,
        since datetime2(3) NULL
    );
    DECLARE @now datetime2(3) = SYSUTCDATETIME(),
        @counts bit = CASE WHEN @queue IS NULL AND EXISTS (SELECT 1 FROM @queues) THEN 1 ELSE 0 END;

    IF @counts = 1 AND OBJECT_ID(N'ssbroker.dead_letters', N'U') IS NOT NULL
        INSERT INTO @stored
        SELECT service_name, SUM(is_dead), SUM(1 - is_dead), MIN(parked)
        FROM (
            SELECT service_name, parked, CASE cause WHEN N'requeued' THEN 0 ELSE 1 END AS is_dead
            FROM [ssbroker].[dead_letters] WITH (NOLOCK)
            WHERE service_name LIKE N'//ssbroker/watch/%'
        ) AS d
        GROUP BY service_name, is_dead;

    IF @counts = 1 AND OBJECT_ID(N'ssbroker.retries', N'U') IS NOT NULL
        INSERT INTO @stored
        SELECT service_name, 0, COUNT(*), MIN(due)
        FROM [ssbroker].[retries] WITH (NOLOCK)
        WHERE service_name LIKE N'//ssbroker/watch/%'
        GROUP BY service_name;

    -- While any work item is running, the due ones only wait for a free handler.
    IF @counts = 1 AND OBJECT_ID(N'ssbroker.work_items', N'U') IS NOT NULL
        INSERT INTO @stored
        SELECT service_name, 0, SUM(CASE WHEN last_reason IS NULL THEN 0 ELSE 1 END),
            CASE WHEN MAX(ISNULL(leased_until, @now)) > @now THEN @now ELSE MIN(due) END
        FROM [ssbroker].[work_items] WITH (NOLOCK)
        WHERE service_name LIKE N'//ssbroker/watch/%'
        GROUP BY service_name;

    SELECT q.name, q.id, ISNULL(w.name, s.watch_name) AS watch, s.name AS subscriber,
        DATEDIFF(second, q.oldest, GETUTCDATE()) AS seconds, q.depth, q.ready, q.groups, q.errors, q.failing,
        ISNULL(d.dead, 0) AS dead_letters, DATEDIFF_BIG(second, d.since, @now) AS dead_seconds,
        ISNULL(r.retrying, 0) AS retrying, DATEDIFF_BIG(second, r.since, @now) AS overdue_seconds
    FROM @queues AS q
    LEFT JOIN [ssbroker_internal].[watches] AS w WITH (NOLOCK) ON w.name = q.name
    LEFT JOIN [ssbroker_internal].[subscribers] AS s WITH (NOLOCK) ON s.queue_name = q.name
    LEFT JOIN @stored AS d ON d.service = N'//ssbroker/watch/' + q.name AND d.dead > 0
    OUTER APPLY (
        SELECT SUM(retrying) AS retrying, MIN(since) AS since
        FROM @stored
        WHERE service = N'//ssbroker/watch/' + q.name AND dead = 0
    ) AS r
    ORDER BY q.name;
END;
GO
-- Deletes the dead letter @id, or else up to @limit that are @age seconds old, from the queue @queue or from all. In
-- the same transaction it lists the queues of watches that lose an event by that. The caller gets the row count of the
-- DELETE and no other.
--
-- A trigger could not tell a deletion from a requeue, and would make SQL Server reject OUTPUT .. INTO the table.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[delete_dead_letters]
    @id bigint = NULL, @spares_requeued bit = 1, @queue nvarchar(300) = NULL, @age int = NULL, @limit int = 0
AS
BEGIN
    SET NOCOUNT ON;
    SET XACT_ABORT ON;
    -- Everybody may call this procedure, and ownership chaining would skip the check. Row-level security still applies.
    IF ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'DELETE'), 0) = 0
        THROW 50000, N'Deleting dead letters needs the DELETE permission on ssbroker.dead_letters.', 1;

    DECLARE @events TABLE (
        service_name nvarchar(512) NOT NULL,
        message_type_name nvarchar(256) NOT NULL,
        body nvarchar(max) NULL
    );

    BEGIN TRANSACTION;
    SET NOCOUNT OFF;
    IF @id IS NOT NULL
        DELETE FROM [ssbroker].[dead_letters]
        OUTPUT deleted.service_name, deleted.message_type_name,
            CASE
                WHEN deleted.service_name LIKE N'//ssbroker/watch/%' THEN CAST(deleted.message_body AS nvarchar(max))
                END
        INTO @events
        WHERE id = @id AND (@spares_requeued = 0 OR cause <> N'requeued');
    ELSE
        DELETE TOP (@limit) FROM [ssbroker].[dead_letters]
        OUTPUT deleted.service_name, deleted.message_type_name,
            CASE
                WHEN deleted.service_name LIKE N'//ssbroker/watch/%' THEN CAST(deleted.message_body AS nvarchar(max))
                END
        INTO @events
        WHERE parked <= DATEADD(second, -@age, SYSUTCDATETIME())
            AND (@queue IS NULL OR queue_name = @queue)
            AND cause <> N'requeued';

    SET NOCOUNT ON;
    IF EXISTS (SELECT 1 FROM @events WHERE service_name LIKE N'//ssbroker/watch/%')
    BEGIN
        -- A copy ignores an event from before the last `t`, so that event is no loss. An edited body may have no `seq`.
        DECLARE @queues TABLE (name nvarchar(100) NOT NULL);
        INSERT INTO @queues
        SELECT q.name
        FROM [ssbroker_internal].[watch_queues] AS q
        JOIN [ssbroker_internal].[watches] AS w WITH (READCOMMITTEDLOCK) ON w.name = q.watch_name
        WHERE EXISTS (
            SELECT 1
            FROM @events AS e
            WHERE e.service_name = N'//ssbroker/watch/' + q.name
                AND e.message_type_name = N'DEFAULT'
                AND CASE
                    WHEN TRY_CAST(JSON_VALUE(CASE WHEN ISJSON(e.body) = 1 THEN e.body END, '$.source.seq') AS bigint)
                        < w.reload_seq
                        THEN 0
                    ELSE 1
                    END = 1);

        INSERT INTO [ssbroker_internal].[removed_watches] (name, has_lost_event)
        SELECT name, 1
        FROM @queues AS q
        WHERE NOT EXISTS (
            SELECT 1
            FROM [ssbroker_internal].[removed_watches] WITH (UPDLOCK, HOLDLOCK)
            WHERE name = q.name);
    END;
    COMMIT;
END;
GO
-- A grant would replace an administrator's denial, so each one checks for that.
--
-- Each watch has a user without a login in ssbroker_capture. Its trigger and its backfill run as that user. Without
-- UNMASK, a masked column would be masked in the events too.
IF NOT EXISTS (
    SELECT 1
    FROM sys.database_permissions
    WHERE class = 0
        AND permission_name = N'UNMASK'
        AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N'ssbroker_capture'))
    GRANT UNMASK TO [ssbroker_capture];

DECLARE @grant nvarchar(max);
DECLARE grants CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
    SELECT CONCAT(N'GRANT ', permission, N' ON ', object, N' TO ', QUOTENAME(USER_NAME(grantee)), N';')
    FROM (
        SELECT DATABASE_PRINCIPAL_ID(N'ssbroker_' + role), object, permission
        FROM (VALUES
            (N'capture', N'ssbroker_internal.outgoing', N'INSERT'),
            (N'capture', N'ssbroker_internal.watch_notes', N'INSERT'),
            (N'capture', N'ssbroker_internal.logged_inserts', N'SELECT'),
            (N'capture', N'ssbroker_internal.find_note', N'SELECT'),
            (N'capture', N'ssbroker_internal.numbers', N'UPDATE'),
            (N'capture', N'ssbroker_internal.check_trigger', N'EXECUTE'),
            (N'capture', N'ssbroker.wake_pump', N'EXECUTE')
        ) AS listed (role, object, permission)
        UNION ALL
        SELECT DATABASE_PRINCIPAL_ID(N'public'), N'ssbroker_internal.delete_dead_letters', N'EXECUTE'
        -- An activator that may resume the watches also reports their state.
        UNION ALL
        SELECT grantee_principal_id, N'ssbroker.watch_states', N'EXECUTE'
        FROM sys.database_permissions
        WHERE class = 1 AND major_id = OBJECT_ID(N'ssbroker.resume_watches') AND type = 'EX' AND state = 'G'
    ) AS wanted (grantee, object, permission)
    WHERE NOT EXISTS (
        SELECT 1
        FROM sys.database_permissions
        WHERE class = 1
            AND major_id = OBJECT_ID(object)
            AND grantee_principal_id = grantee
            AND (state = 'D' OR minor_id = 0 AND permission_name COLLATE DATABASE_DEFAULT = permission));
OPEN grants;
WHILE 1 = 1
BEGIN
    FETCH NEXT FROM grants INTO @grant;
    IF @@FETCH_STATUS <> 0 BREAK;
    EXEC (@grant);
END;
DEALLOCATE grants;
GO
-- Runs one step of each watch that reads change tracking or backfills. @is_busy says that the log has new rows to send,
-- and @is_polling that there is such a watch, or a fence.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[read_watches] @is_busy bit OUTPUT, @is_polling bit OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @schema_version char(30) = '-- ssbroker schema version 014';
    DECLARE @has_fences bit, @has_steps bit;
    SELECT @is_busy = 0, @is_polling = 0,
        @has_fences =
            IIF(EXISTS (SELECT 1 FROM [ssbroker_internal].[outgoing] WITH (NOLOCK) WHERE hold_id = c.fence_hold), 1, 0),
        @has_steps = IIF(
            EXISTS (
                SELECT 1
                FROM [ssbroker_internal].[watches] WITH (NOLOCK)
                WHERE tracked_version IS NOT NULL OR backfill_step IS NOT NULL),
            1, 0)
    FROM [ssbroker_internal].[codes] AS c;
    IF @has_fences = 1 EXEC [ssbroker_internal].[pass_fences] @is_busy OUTPUT, @is_polling OUTPUT;
    IF @has_steps = 0 RETURN;

    SET @is_polling = 1;
    DECLARE @name nvarchar(100), @is_backfill bit, @procedure nvarchar(300), @rows bigint, @error int,
        @begin_version bigint, @now datetime2(3) = SYSUTCDATETIME();

    -- A backfill waits while none of its queues can take its rows, so that it does not copy the table into the log.
    DECLARE steps CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT w.name, s.is_backfill
        FROM [ssbroker_internal].[watches] AS w WITH (NOLOCK)
        CROSS JOIN (VALUES (0), (1)) AS s (is_backfill)
        WHERE ISNULL(w.retry_at, @now) <= @now
            AND (s.is_backfill = 0 AND w.tracked_version IS NOT NULL
                OR s.is_backfill = 1
                    AND w.backfill_step IS NOT NULL
                    AND EXISTS (
                        SELECT 1
                        FROM [ssbroker_internal].[watch_queues] AS q
                        WHERE q.watch_name = w.name AND NOT EXISTS (
                            SELECT 1
                            FROM [ssbroker_internal].[held_lanes] AS h
                            WHERE h.to_service_name = N'//ssbroker/watch/' + q.name COLLATE Latin1_General_BIN2)))
        ORDER BY s.is_backfill;
    OPEN steps;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM steps INTO @name, @is_backfill;
        IF @@FETCH_STATUS <> 0 BREAK;
        SELECT @procedure = N'[ssbroker_internal].' + QUOTENAME(N'read:' + @name), @rows = 0,
            @begin_version = (SELECT begin_version FROM [ssbroker_internal].[watches] WITH (NOLOCK) WHERE name = @name);

        BEGIN TRY
            IF @begin_version IS NOT NULL EXEC [ssbroker_internal].[advance_version] @begin_version;
            IF @is_backfill = 1
            BEGIN
                EXEC [ssbroker_internal].[check_hidden_rows] @name;
                IF EXISTS (
                    SELECT 1
                    FROM [ssbroker_internal].[watches] WITH (NOLOCK)
                    WHERE name = @name AND has_hidden_rows IS NULL)
                    THROW 50000,
                        N'A lock timeout or an error in ssbroker_internal.caught_errors keeps it from counting the rows that row-level security hides.',
                        1;
            END;

            BEGIN TRANSACTION;
            EXEC @procedure @is_backfill, @rows OUTPUT;
            UPDATE [ssbroker_internal].[watches]
            SET failing_since = NULL, retry_at = NULL, last_error = NULL
            WHERE name = @name AND retry_at <= @now AND (@is_backfill = 1 OR backfill_step IS NULL);
            COMMIT;
            IF @rows > 0 SET @is_busy = 1;

            -- A policy can have changed during the backfill.
            IF @is_backfill = 1 AND EXISTS (
                SELECT 1
                FROM [ssbroker_internal].[watches] WITH (NOLOCK)
                WHERE name = @name AND backfill_step IS NULL)
                EXEC [ssbroker_internal].[check_hidden_rows] @name, @is_forced = 1, @is_backfill = 1;
        END TRY
        BEGIN CATCH
            SET @error = ERROR_NUMBER();
            IF XACT_STATE() <> 0 ROLLBACK;

            -- A smaller step is more likely to meet no locked row. A command that holds the watch's row resets these
            -- columns, and can have ended its change tracking.
            UPDATE [ssbroker_internal].[watches] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
            SET last_error = LEFT(CONCAT(ERROR_MESSAGE(), CASE
                    WHEN @error < 50000 THEN CONCAT(
                        N' (error ', ERROR_NUMBER(), N' in ', ERROR_PROCEDURE(), N', line ', ERROR_LINE(), N')')
                    END), 2048),
                failing_since = ISNULL(failing_since, @now),
                retry_at = DATEADD(
                    millisecond, CASE WHEN @error IN (601, 1205, 1222) THEN 250 ELSE 2000 END, SYSUTCDATETIME()),
                backfill_step = CASE WHEN @is_backfill = 1 THEN (backfill_step + 3) / 4 ELSE backfill_step END
            WHERE name = @name AND (@is_backfill = 1 AND backfill_step IS NOT NULL OR tracked_version IS NOT NULL);
            IF @@ROWCOUNT = 0 EXEC [ssbroker_internal].[store_error] N'read_watches', @name;
        END CATCH;
    END;
END;
GO
SET NOEXEC OFF;
SET LOCK_TIMEOUT -1;
GO
