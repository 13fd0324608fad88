{# What the scripts of all commands share. #}
{# Drops the queues and services with the names in the table variable @queues. It needs the pump's exclusive lock. #}
{% macro drop_queues() %}
DECLARE @dropped nvarchar(100), @service nvarchar(256), @handle uniqueidentifier, @drop nvarchar(max);
DECLARE dropped CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR SELECT name, N'//ssbroker/watch/' + name FROM @queues;
OPEN dropped;
WHILE 1 = 1
BEGIN
    FETCH NEXT FROM dropped INTO @dropped, @service;
    IF @@FETCH_STATUS <> 0 BREAK;
    DELETE FROM [ssbroker_internal].[dialogs] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) WHERE to_service_name = @service;
    -- A new queue of this name may get another reader. Only the user's setting stays.
    IF OBJECT_ID(N'ssbroker_internal.targets') IS NOT NULL
    BEGIN
        DELETE FROM [ssbroker_internal].[separate_dialogs] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) WHERE to_service_name = @service;
        DELETE FROM [ssbroker_internal].[foreign_ends] WITH (ROWLOCK) WHERE to_service_name = @service;
        DELETE FROM [ssbroker_internal].[targets] WITH (ROWLOCK) WHERE service_name = @service AND setting NOT IN ('shared', 'separate');
    END;
    WHILE 1 = 1
    BEGIN
        SET @handle = (SELECT TOP (1) conversation_handle FROM sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = @service
            OR service_id = (SELECT service_id FROM sys.services WHERE name = @service));
        IF @handle IS NULL BREAK;
        END CONVERSATION @handle WITH CLEANUP;
    END;
    SET @drop = N'DROP SERVICE ' + QUOTENAME(@service) + N';';
    IF EXISTS (SELECT 1 FROM sys.services WHERE name = @service) EXEC (@drop);
    SET @drop = N'DROP QUEUE [ssbroker_watch].' + QUOTENAME(@dropped) + N';';
    IF OBJECT_ID(N'[ssbroker_watch].' + QUOTENAME(@dropped), N'SQ') IS NOT NULL EXEC (@drop);
END;
DEALLOCATE dropped;
{%- endmacro %}
{# Follows drop_queues. #}
{% macro drop_events_and_users() %}
DELETE FROM [ssbroker_internal].[outgoing] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
WHERE to_service_name IN (SELECT N'//ssbroker/watch/' + name COLLATE Latin1_General_BIN2 FROM @queues);
DELETE FROM [ssbroker_internal].[held_lanes] WHERE to_service_name IN (SELECT N'//ssbroker/watch/' + name COLLATE Latin1_General_BIN2 FROM @queues);
DECLARE users CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
    SELECT N'DROP USER ' + QUOTENAME(p.name) + N';' FROM @queues AS q
    JOIN sys.database_principals AS p ON p.principal_id = USER_ID(LEFT(N'ssbroker_watch_' + REPLACE(q.name, NCHAR(92), N'%5C'), 128))
    WHERE p.type = 'S' AND p.authentication_type = 0;
OPEN users;
WHILE 1 = 1
BEGIN
    FETCH NEXT FROM users INTO @drop;
    IF @@FETCH_STATUS <> 0 BREAK;
    EXEC (@drop);
END;
DEALLOCATE users;
{%- endmacro %}
{# The queues in @queues miss events from now on. #}
{% macro remember_queues() %}
-- A watch that gets one of these queues back is stale until it reloads.
IF OBJECT_ID(N'ssbroker_internal.removed_watches') IS NOT NULL
    INSERT INTO [ssbroker_internal].[removed_watches] (name)
    SELECT name FROM @queues EXCEPT SELECT name FROM [ssbroker_internal].[removed_watches] WITH (UPDLOCK, HOLDLOCK);
{%- endmacro %}
{# Follows the DROP TRIGGER of a watch. `table_id` is the variable with the id of its table. #}
{% macro promote_trigger(table_id) %}
-- Another watch of the table takes its place as the first trigger.
DECLARE @next int, @next_name nvarchar(600), @statement nvarchar(60), @modified datetime;
WHILE 1 = 1
BEGIN
    SELECT TOP (1) @next = t.object_id, @statement = e.type_desc, @modified = t.modify_date
    FROM sys.triggers AS t JOIN sys.trigger_events AS e ON e.object_id = t.object_id
    WHERE t.parent_id = {{ table_id|word }} AND t.name LIKE N'ssbroker[_]watch[_]%' AND e.is_last = 0 AND NOT EXISTS (
        SELECT 1 FROM sys.triggers AS f JOIN sys.trigger_events AS o ON o.object_id = f.object_id
        WHERE f.parent_id = {{ table_id|word }} AND o.type = e.type AND o.is_first = 1);
    IF @@ROWCOUNT = 0 BREAK;
    SET @next_name = QUOTENAME(OBJECT_SCHEMA_NAME(@next)) + N'.' + QUOTENAME(OBJECT_NAME(@next));
    EXEC sp_settriggerorder @next_name, 'First', @statement;
    IF COL_LENGTH(N'ssbroker_internal.watches', N'trigger_modified') IS NOT NULL
        EXEC sp_executesql N'UPDATE [ssbroker_internal].[watches]
            SET trigger_modified = (SELECT modify_date FROM sys.triggers WHERE object_id = @next)
            WHERE N''ssbroker_watch_'' + name = OBJECT_NAME(@next) COLLATE DATABASE_DEFAULT AND trigger_modified = @modified;',
            N'@next int, @modified datetime', @next, @modified;
END;
{%- endmacro %}
{# Writers queue up behind a statement that waits for their table, and must never be the victim of a deadlock with it. #}
{% macro begin_settings() %}
SET NOCOUNT ON;
SET XACT_ABORT ON;
SET LOCK_TIMEOUT 5000;
SET DEADLOCK_PRIORITY LOW;
{%- endmacro %}
{% macro end_settings() %}
SET XACT_ABORT OFF;
SET LOCK_TIMEOUT -1;
SET DEADLOCK_PRIORITY NORMAL;
{%- endmacro %}
