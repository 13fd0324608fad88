-- Removes ssbroker's objects. It is one batch and one transaction, so it changes everything or nothing. Running it
-- again does nothing.
--
-- Every application in this database shares these objects. Stop all senders and readers, and run it as a member of
-- db_owner. It stops at a watch, at code of your own that still uses the objects, and at messages that it would delete.
DECLARE @delete_messages bit = 0; -- Set it to 1 to delete the messages too.
IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0 THROW 50000, N'Run the teardown as a member of db_owner.', 1;

DECLARE @problem nvarchar(2048), @outcome int, @sql nvarchar(max), @name nvarchar(600);
SET LOCK_TIMEOUT 5000;
-- A cancelled request skips the CATCH block, and must not leave the transaction open.
SET XACT_ABORT ON;

BEGIN TRY
    BEGIN TRANSACTION;
    EXEC @outcome = sp_getapplock @Resource = N'ssbroker.setup', @LockMode = 'Exclusive';
    IF @outcome < 0 THROW 50000, N'An installation is running. Run the teardown again when it has finished.', 1;

    -- 1. The objects to drop, in the order that the server enforces. Your own objects in the schema ssbroker stay.
    DECLARE @ours TABLE (
        id int NOT NULL PRIMARY KEY,
        position int NOT NULL,
        kind nvarchar(20) NOT NULL,
        name nvarchar(600) COLLATE Latin1_General_BIN2 NOT NULL,
        quoted nvarchar(600) NOT NULL
    );

    INSERT INTO @ours
    SELECT o.object_id, k.position, k.kind, s.name + N'.' + o.name, QUOTENAME(s.name) + N'.' + QUOTENAME(o.name)
    FROM sys.objects AS o
    JOIN sys.schemas AS s ON s.schema_id = o.schema_id
    JOIN (VALUES
        (1, 'SP', N'SECURITY POLICY'),
        (2, 'SQ', N'QUEUE'),
        (3, 'P', N'PROCEDURE'),
        (4, 'V', N'VIEW'),
        (5, 'FN', N'FUNCTION'),
        (5, 'IF', N'FUNCTION'),
        (5, 'TF', N'FUNCTION'),
        (6, 'U', N'TABLE'),
        (7, 'SO', N'SEQUENCE')
    ) AS k (position, type, kind) ON k.type = o.type COLLATE DATABASE_DEFAULT
    WHERE s.name = N'ssbroker_internal' OR s.name = N'ssbroker' AND o.name IN (
        N'pool_dialogs', -- Only a database that was installed before schema version 13 has it.
        N'attempts', N'dead_letters', N'unsent', N'sent_messages', N'delayed_messages', N'waiters', N'waiter_messages',
        N'retries', N'work_items', N'job_queues', N'finished_jobs', N'dead_jobs', N'handled_messages', N'runs',
        N'leases', N'rejections',
        N'send', N'set_target', N'wake_pump', N'resume_watches', N'pump_state', N'watch_states', N'pending_messages',
        N'count_pending', N'is_shared_dialog', N'schedule', N'unschedule', N'schedules', N'next_run', N'incoming_jobs',
        N'set_jobs', N'job_counts', N'any_pending', N'change_lease', N'finish_job', N'is_own_queue', N'is_own_attempt',
        N'attempts_by_queue', N'dead_letters_by_queue', N'retries_by_queue', N'work_items_by_queue',
        N'job_queues_by_queue', N'finished_jobs_by_queue', N'dead_jobs_by_queue', N'handled_messages_by_queue');

    -- 2. Code that would fail without them. A trigger would fail every write to its table.
    IF OBJECT_ID(N'ssbroker_internal.watches', N'U') IS NOT NULL
        IF EXISTS (SELECT 1 FROM [ssbroker_internal].[watches])
            THROW 50000, N'This database has watches. Remove them first with `ssbroker watch remove`.', 1;

    -- The server's list of dependencies lacks dynamic SQL and synonyms. So it is used only where a definition is
    -- encrypted.
    DECLARE @callers nvarchar(max), @id int, @text nvarchar(max), @code nvarchar(max), @at bigint, @next bigint,
        @depth int;
    DECLARE @dependents TABLE (id int NOT NULL);
    IF EXISTS (SELECT 1 FROM sys.sql_modules WHERE definition IS NULL)
        INSERT INTO @dependents
        SELECT referencing_id
        FROM sys.sql_expression_dependencies
        WHERE referenced_class = 1 AND referenced_id IN (SELECT id FROM @ours);

    DECLARE modules CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT c.id, CONCAT(QUOTENAME(SCHEMA_NAME(o.schema_id)) + N'.', QUOTENAME(ISNULL(o.name, t.name))), c.definition
        FROM (
            SELECT object_id, LOWER(definition COLLATE Latin1_General_BIN2)
            FROM sys.sql_modules
            UNION ALL
            SELECT object_id, LOWER(base_object_name COLLATE Latin1_General_BIN2)
            FROM sys.synonyms
        ) AS c (id, definition)
        LEFT JOIN sys.objects AS o ON o.object_id = c.id
        LEFT JOIN sys.triggers AS t ON t.object_id = c.id
        WHERE (c.definition LIKE N'%ssbroker%' OR c.id IN (SELECT id FROM @dependents))
            AND NOT EXISTS (SELECT 1 FROM @ours AS own WHERE own.id IN (c.id, o.parent_object_id));
    OPEN modules;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM modules INTO @id, @name, @text;
        IF @@FETCH_STATUS <> 0 BREAK;

        -- @code becomes the text without its comments. They can be nested, and none begins in a string or in a quoted
        -- name.
        SET @text = REPLACE(REPLACE(@text COLLATE Latin1_General_BIN2, N']]', N'__'), NCHAR(13), NCHAR(10)) + NCHAR(10);
        SELECT @code = N' ', @at = 1, @depth = 0;

        WHILE @at <= DATALENGTH(@text) / 2
        BEGIN
            DECLARE @first nchar(1) = SUBSTRING(@text COLLATE Latin1_General_BIN2, @at, 1);
            DECLARE @token varchar(10) = CASE SUBSTRING(@text COLLATE Latin1_General_BIN2, @at, 2)
                WHEN N'/' + N'*' THEN 'open'
                WHEN N'*' + N'/' THEN 'close'
                WHEN N'-' + N'-' THEN 'line'
                END;

            IF @token = 'open'
                SELECT @depth += 1, @next = @at + 2;
            ELSE IF @token = 'close' AND @depth > 0
                SELECT @depth -= 1, @next = @at + 2, @code += N' ';
            ELSE IF @token = 'line' AND @depth = 0
                SET @next = CHARINDEX(NCHAR(10), @text COLLATE Latin1_General_BIN2, @at);
            ELSE
            BEGIN
                SET @next = 0;
                IF @depth = 0 AND @first COLLATE Latin1_General_BIN2 IN (N'''', N'"', N'[')
                    SET @next = CHARINDEX(REPLACE(@first, N'[', N']'), @text COLLATE Latin1_General_BIN2, @at + 1) + 1;
                IF @next <= @at
                    SET @next = @at
                        + PATINDEX(N'%[-*''/"[]%', SUBSTRING(@text COLLATE Latin1_General_BIN2, @at + 1, 1000) + N'-');
                IF @depth = 0 SET @code += SUBSTRING(@text COLLATE Latin1_General_BIN2, @at, @next - @at);
            END;
            SET @at = @next;
        END;

        -- Each name then takes the form schema.object. Only a name in another database keeps a dot in front.
        SET @code = REPLACE(REPLACE(REPLACE(REPLACE(REPLACE(@code COLLATE Latin1_General_BIN2,
            N'[', N' '), N']', N' '), N'"', N' '), NCHAR(9), N' '), NCHAR(10), N' ');
        WHILE @code COLLATE Latin1_General_BIN2 LIKE N'% .%' OR @code COLLATE Latin1_General_BIN2 LIKE N'%. %'
            SET @code = REPLACE(REPLACE(@code COLLATE Latin1_General_BIN2, N' .', N'.'), N'. ', N'.');
        SET @code = REPLACE(@code COLLATE Latin1_General_BIN2,
            LOWER(DB_NAME() COLLATE Latin1_General_BIN2) + N'.ssbroker', N' ssbroker');

        -- A module in the schema ssbroker can leave that schema out.
        IF @id IN (SELECT id FROM @dependents) OR EXISTS (
            SELECT 1
            FROM @ours
            WHERE @code LIKE N'%[^a-z0-9_.]' + LOWER(name) + N'[^a-z0-9_]%'
                OR OBJECT_SCHEMA_NAME(@id) = N'ssbroker'
                    AND @code LIKE N'% ' + REPLACE(LOWER(name), N'ssbroker.', N'') + N'[^a-z0-9_]%')
            SET @callers = CONCAT(@callers + N', ', @name);
    END;
    DEALLOCATE modules;

    -- THROW reads a percent sign as a format specification.
    SET @problem = N'The teardown has changed nothing, because this code still uses the objects of ssbroker. '
        + N'Change or drop it first: ' + REPLACE(LEFT(@callers, 1500), N'%', N'%%');
    IF @callers IS NOT NULL THROW 50000, @problem, 1;

    SET @name = (SELECT MIN(QUOTENAME(name)) FROM sys.service_queues WHERE schema_id = SCHEMA_ID(N'ssbroker_watch'));
    SET @problem = N'A watch has left the queue [ssbroker_watch].' + REPLACE(@name, N'%', N'%%')
        + N' behind. `ssbroker doctor` says how to remove it.';
    IF @name IS NOT NULL THROW 50000, @problem, 1;

    -- 3. The messages. The pump and the tables stay locked, so that no message is added or moved after the count.
    EXEC @outcome = sp_getapplock @Resource = N'ssbroker_internal.pump', @LockMode = 'Exclusive', @DbPrincipal = 'dbo';
    IF @outcome < 0 THROW 50000, N'The pump is busy. Stop all senders, and run the teardown again.', 1;

    -- A security policy hides rows even from db_owner, so ours are dropped before the count. A rollback brings them
    -- back.
    WHILE EXISTS (SELECT 1 FROM @ours WHERE kind = N'SECURITY POLICY')
    BEGIN
        SELECT TOP (1) @id = id, @sql = N'DROP SECURITY POLICY ' + quoted
        FROM @ours
        WHERE kind = N'SECURITY POLICY'
        ORDER BY name;
        EXEC (@sql);
        DELETE FROM @ours
        WHERE id = @id;
    END;

    SET @name = (
        SELECT MIN(QUOTENAME(OBJECT_SCHEMA_NAME(object_id)) + N'.' + QUOTENAME(OBJECT_NAME(object_id)))
        FROM sys.security_predicates
        WHERE target_object_id IN (SELECT id FROM @ours));
    SET @problem = N'The security policy ' + REPLACE(@name, N'%', N'%%')
        + N' can hide messages. Remove it from the tables of ssbroker first.';
    IF @name IS NOT NULL THROW 50000, @problem, 1;

    -- @handles is the query for the pump's dialogs. Earlier versions lack some of these tables.
    DECLARE @handles nvarchar(max) = N'SELECT CAST(NULL AS uniqueidentifier) WHERE 1 = 0';
    IF OBJECT_ID(N'ssbroker_internal.dialogs', N'U') IS NOT NULL
        SET @handles += N' UNION SELECT conversation_handle FROM [ssbroker_internal].[dialogs] WITH (TABLOCKX)
            WHERE to_service_name <> N''//ssbroker/pump''';
    IF OBJECT_ID(N'ssbroker_internal.separate_dialogs', N'U') IS NOT NULL
        SET @handles +=
            N' UNION SELECT conversation_handle FROM [ssbroker_internal].[separate_dialogs] WITH (TABLOCKX)';
    IF OBJECT_ID(N'ssbroker_internal.unread_errors', N'U') IS NOT NULL
        SET @handles += N' UNION SELECT conversation_handle FROM [ssbroker_internal].[unread_errors] WITH (TABLOCKX)';

    DECLARE @dialogs TABLE (handle uniqueidentifier NOT NULL PRIMARY KEY);
    INSERT INTO @dialogs EXEC (@handles);
    DECLARE @count bigint, @places nvarchar(max),
        @messages bigint = (
            SELECT COUNT_BIG(*)
            FROM sys.transmission_queue
            WHERE conversation_handle IN (SELECT handle FROM @dialogs)
                AND is_end_of_dialog = 0
                AND is_conversation_error = 0);
    IF @messages > 0 SET @places = CONCAT(@messages, N' pending in sys.transmission_queue');

    DECLARE places CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT quoted, CAST(N' WITH (TABLOCKX)' AS nvarchar(max))
        FROM @ours
        WHERE LOWER(name) IN (
            N'ssbroker.dead_letters', N'ssbroker.unsent', N'ssbroker.delayed_messages', N'ssbroker.waiter_messages',
            N'ssbroker.retries', N'ssbroker.work_items', N'ssbroker_internal.outgoing', N'ssbroker_internal.scheduled',
            N'ssbroker_internal.schedules')
        UNION ALL
        -- Ending a dialog deletes its unread replies, and an application's Error message, whose code is positive. The
        -- statuses 0 and 3 are retained copies.
        SELECT QUOTENAME(SCHEMA_NAME(q.schema_id)) + N'.' + QUOTENAME(q.name) COLLATE DATABASE_DEFAULT,
            N' WHERE status NOT IN (0, 3)
                AND (message_type_name NOT LIKE N''http://schemas.microsoft.com/SQL/ServiceBroker/%''
                    OR message_type_name = N''http://schemas.microsoft.com/SQL/ServiceBroker/Error''
                        AND CAST(message_body AS nvarchar(max)) NOT LIKE N''%<Code>-%'')
                AND conversation_handle IN (' + @handles + N')'
        FROM sys.service_queues AS q
        WHERE q.object_id NOT IN (SELECT id FROM @ours) AND q.object_id IN (
            SELECT s.service_queue_id
            FROM @dialogs AS d
            JOIN sys.conversation_endpoints AS e WITH (NOLOCK) ON e.conversation_handle = d.handle
            JOIN sys.services AS s ON s.service_id = e.service_id);
    OPEN places;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM places INTO @name, @sql;
        IF @@FETCH_STATUS <> 0 BREAK;
        SET @sql = N'SELECT @count = COUNT_BIG(*) FROM ' + @name + @sql;
        EXEC sp_executesql @sql, N'@count bigint OUTPUT', @count OUTPUT;
        SET @messages += @count;
        IF @count > 0 SET @places = CONCAT(@places + N', ', @count, N' in ', @name);
    END;
    DEALLOCATE places;

    -- The example of scripts 02 and 03.
    SET @messages += (
        SELECT COUNT_BIG(*)
        FROM sys.transmission_queue
        WHERE from_service_name LIKE N'//ssbroker/digest/%' AND is_end_of_dialog = 0 AND is_conversation_error = 0);
    IF OBJECT_ID(N'dbo.DigestQueue', N'SQ') IS NOT NULL
        SET @messages += (
            SELECT COUNT_BIG(*)
            FROM [dbo].[DigestQueue]
            WHERE message_type_name LIKE N'//ssbroker/digest/%');
    IF OBJECT_ID(N'dbo.DigestReplyQueue', N'SQ') IS NOT NULL
        SET @messages += (
            SELECT COUNT_BIG(*)
            FROM [dbo].[DigestReplyQueue]
            WHERE message_type_name LIKE N'//ssbroker/digest/%');
    -- End of the example.

    SET @problem = CONCAT(N'The teardown would delete ', @messages, N' messages',
        N' (' + REPLACE(LEFT(@places, 1500), N'%', N'%%') + N')',
        N'. Handle them first, or set @delete_messages = 1 in this script.');
    IF @messages > 0 AND @delete_messages = 0 THROW 50000, @problem, 1;

    -- 4. The pump's dialogs, which nothing else knows. Each target gets the end after the messages that it has yet to
    -- read. The Error messages that this deletes are printed.
    DECLARE @handle uniqueidentifier;
    DECLARE @errors TABLE (handle uniqueidentifier NOT NULL, body nvarchar(max) NULL);

    DECLARE failed_queues CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT DISTINCT QUOTENAME(SCHEMA_NAME(q.schema_id)) + N'.' + QUOTENAME(q.name)
        FROM @dialogs AS d
        JOIN sys.conversation_endpoints AS e WITH (NOLOCK) ON e.conversation_handle = d.handle
        JOIN sys.services AS s ON s.service_id = e.service_id
        JOIN sys.service_queues AS q ON q.object_id = s.service_queue_id
        WHERE e.state = 'ER';
    OPEN failed_queues;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM failed_queues INTO @name;
        IF @@FETCH_STATUS <> 0 BREAK;
        SET @sql = N'SELECT conversation_handle, CAST(message_body AS nvarchar(max))
            FROM ' + @name + N'
            WHERE status NOT IN (0, 3)
                AND message_type_name = N''http://schemas.microsoft.com/SQL/ServiceBroker/Error''';
        INSERT INTO @errors EXEC (@sql);
    END;
    DEALLOCATE failed_queues;

    DECLARE dialogs CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT d.handle, SUBSTRING(e.body, CHARINDEX(N'<Code>', e.body), 3500)
        FROM @dialogs AS d
        LEFT JOIN @errors AS e ON e.handle = d.handle
        OPTION (RECOMPILE);
    OPEN dialogs;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM dialogs INTO @handle, @text;
        IF @@FETCH_STATUS <> 0 BREAK;
        IF @text IS NOT NULL
            PRINT CONCAT(
                N'Deleting the Error message of conversation ', @handle, N': ', REPLACE(@text, N'</Error>', N''));
        IF EXISTS (
            SELECT 1
            FROM sys.conversation_endpoints
            WHERE conversation_handle = @handle AND state NOT IN ('CD', 'DO'))
            END CONVERSATION @handle;
    END;
    DEALLOCATE dialogs;

    -- 5. The objects, and then the users that they run as. A role can be dropped only without members, and those of
    -- ssbroker_capture are the users of watches.
    -- The example of scripts 02 and 03.
    IF EXISTS (SELECT 1 FROM sys.event_notifications WHERE name = N'DigestQueueActivation')
        DROP EVENT NOTIFICATION [DigestQueueActivation] ON QUEUE [dbo].[DigestQueue];
    IF EXISTS (SELECT 1 FROM sys.event_notifications WHERE name = N'DigestQueueDisabled')
        DROP EVENT NOTIFICATION [DigestQueueDisabled] ON QUEUE [dbo].[DigestQueue];
    IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//ssbroker/Notifications')
        DROP SERVICE [//ssbroker/Notifications];
    IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//ssbroker/digest/Client')
        DROP SERVICE [//ssbroker/digest/Client];
    IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//ssbroker/digest/Service')
        DROP SERVICE [//ssbroker/digest/Service];

    IF EXISTS (SELECT 1 FROM sys.service_queues WHERE name = N'NotificationQueue') DROP QUEUE [dbo].[NotificationQueue];
    IF EXISTS (SELECT 1 FROM sys.service_queues WHERE name = N'DigestReplyQueue') DROP QUEUE [dbo].[DigestReplyQueue];
    IF EXISTS (SELECT 1 FROM sys.service_queues WHERE name = N'DigestQueue') DROP QUEUE [dbo].[DigestQueue];
    IF EXISTS (SELECT 1 FROM sys.service_contracts WHERE name = N'//ssbroker/digest/Contract')
        DROP CONTRACT [//ssbroker/digest/Contract];
    IF EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = N'//ssbroker/digest/Request')
        DROP MESSAGE TYPE [//ssbroker/digest/Request];
    IF EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = N'//ssbroker/digest/Reply')
        DROP MESSAGE TYPE [//ssbroker/digest/Reply];
    IF EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = N'//ssbroker/EndOfStream')
        DROP MESSAGE TYPE [//ssbroker/EndOfStream];
    -- End of the example.

    IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//ssbroker/pump') DROP SERVICE [//ssbroker/pump];
    DECLARE @drops TABLE (position int NOT NULL, step nvarchar(max) NOT NULL);
    INSERT INTO @drops
    SELECT position, CONCAT(N'DROP ', kind, N' ', quoted)
    FROM @ours;

    -- The empty triggers of a watch that was removed by hand would keep rejecting each DELETE with OUTPUT.
    INSERT INTO @drops
    SELECT 0, N'DROP TRIGGER ' + QUOTENAME(OBJECT_SCHEMA_NAME(object_id)) + N'.' + QUOTENAME(name)
    FROM sys.triggers
    WHERE name LIKE N'ssbroker[_]cascade[_][0-9]%' AND parent_class = 1;

    INSERT INTO @drops
    SELECT 10,
        CASE USER_NAME(role_principal_id)
            WHEN N'ssbroker_capture' THEN N'DROP USER '
            ELSE N'ALTER ROLE ' + QUOTENAME(USER_NAME(role_principal_id)) + N' DROP MEMBER '
            END + QUOTENAME(USER_NAME(member_principal_id))
    FROM sys.database_role_members
    WHERE USER_NAME(role_principal_id)
        IN (N'ssbroker_capture', N'ssbroker_sender', N'ssbroker_consumer', N'ssbroker_monitor');
    INSERT INTO @drops
    SELECT 10, N'EXEC sys.sp_dropextendedproperty N' + QUOTENAME(name, N'''') + N', N''SCHEMA'', N''ssbroker'''
    FROM sys.extended_properties
    WHERE class = 3 AND major_id = SCHEMA_ID(N'ssbroker') AND name LIKE N'ssbroker.%';

    DECLARE drops CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT step
        FROM @drops
        ORDER BY position, step;
    OPEN drops;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM drops INTO @sql;
        IF @@FETCH_STATUS <> 0 BREAK;
        EXEC (@sql);
    END;
    DEALLOCATE drops;

    DROP TYPE IF EXISTS [ssbroker_internal].[log_rows];
    DROP TYPE IF EXISTS [ssbroker_internal].[dialog_messages];
    DROP TYPE IF EXISTS [ssbroker_internal].[dialog_handles];
    DROP SCHEMA IF EXISTS [ssbroker_internal];
    DROP SCHEMA IF EXISTS [ssbroker_watch];
    IF NOT EXISTS (SELECT 1 FROM sys.objects WHERE schema_id = SCHEMA_ID(N'ssbroker')) DROP SCHEMA IF EXISTS [ssbroker];
    DROP USER IF EXISTS [ssbroker_leases];
    DROP USER IF EXISTS [ssbroker_pump];
    DROP ROLE IF EXISTS [ssbroker_capture];
    DROP ROLE IF EXISTS [ssbroker_sender];
    DROP ROLE IF EXISTS [ssbroker_consumer];
    DROP ROLE IF EXISTS [ssbroker_monitor];
    COMMIT;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0 ROLLBACK;
    SET XACT_ABORT OFF;
    SET LOCK_TIMEOUT -1;
    THROW;
END CATCH;

SET XACT_ABORT OFF;
SET LOCK_TIMEOUT -1;
GO
