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
SET @drop = N'';
SELECT @drop += N'DROP USER ' + QUOTENAME(p.name) + N';' FROM @queues AS q
JOIN sys.database_principals AS p ON p.principal_id = USER_ID(LEFT(N'ssbroker_watch_' + REPLACE(q.name, N'\', N'%5C'), 128))
WHERE p.type = 'S' AND p.authentication_type = 0;
EXEC (@drop);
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
