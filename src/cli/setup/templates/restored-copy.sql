{% from "shared" import append_rows %}
-- For a restored copy that must not repeat the work of its original. IT DELETES ALL MESSAGES AND CONVERSATIONS of the database, also
-- those of your own services. It pauses the schedules, and marks the watches as stale.
--
-- Run it as a member of db_owner before any program connects, and if possible before you enable Service Broker. It is one batch and
-- one transaction, so it takes effect completely or not at all.
SET NOCOUNT ON;
DECLARE @copy sysname = {{ copy|text }};
IF ISNULL(DB_ID(@copy), 0) <> DB_ID()
BEGIN
    -- THROW reads a percent sign as a format specification.
    DECLARE @problem nvarchar(2048) = REPLACE(CONCAT(N'This script empties the copy ', @copy, N', but the connection is to ', DB_NAME(),
        N'. Nothing was changed.'), N'%', N'%%');
    THROW 50000, @problem, 1;
END;
IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0 THROW 50000, N'Run this script as a member of db_owner.', 1;
IF OBJECT_ID(N'ssbroker_internal.watches', N'U') IS NOT NULL AND COL_LENGTH(N'ssbroker_internal.watches', N'stale_level') IS NULL
    THROW 50000, N'The objects of ssbroker are too old for this script. Run `ssbroker setup upgrade --yes` first.', 1;
DECLARE @lock int, @sql nvarchar(max) = N'', @handle uniqueidentifier, @queue nvarchar(600), @events int = (
    SELECT service_contract_id FROM sys.service_contracts WHERE name = N'http://schemas.microsoft.com/SQL/Notifications/PostEventNotification');
SET LOCK_TIMEOUT 10000;
BEGIN TRY
    BEGIN TRANSACTION;
    -- The pump may be running already. So it is locked, and the places follow the order in which a message passes them.
    EXEC @lock = sp_getapplock @Resource = N'ssbroker_internal.pump', @LockMode = 'Exclusive', @DbPrincipal = 'dbo';
    IF @lock < 0 THROW 50000, N'The pump is locked by another session. Nothing was changed; run this script again.', 1;
    IF OBJECT_ID(N'ssbroker_internal.schedules', N'U') IS NOT NULL UPDATE [ssbroker_internal].[schedules] SET is_paused = 1;
    -- A watch also drops the rest of its backfill, and the changes that it has yet to read from change tracking.
    IF OBJECT_ID(N'ssbroker_internal.watches', N'U') IS NOT NULL
        EXEC (N'UPDATE w SET stale_level = 2, stale_reason = N''its events were deleted from this copy of the database'', backfill_step = NULL,
            tracked_version = CASE WHEN w.tracked_version IS NOT NULL THEN CHANGE_TRACKING_CURRENT_VERSION() END,
            begin_version = (SELECT t.begin_version FROM sys.change_tracking_tables AS t WHERE t.object_id = w.table_id AND w.begin_version IS NOT NULL)
        FROM [ssbroker_internal].[watches] AS w;');
{% call append_rows("sql") %}
    SELECT N'DELETE FROM [ssbroker_internal].' + QUOTENAME(name) + N';' FROM sys.tables
    WHERE schema_id = SCHEMA_ID(N'ssbroker_internal') AND (name LIKE N'changes:%' OR name LIKE N'position:%');
{% endcall %}
    EXEC (@sql);
{% macro empty(schema, tables) %}
{% for table in tables %}
    IF OBJECT_ID({{ (schema ~ "." ~ table)|text }}, N'U') IS NOT NULL DELETE FROM {{ schema|name }}.{{ table|name }};
{% endfor %}
{% endmacro %}
{{ empty("ssbroker", ["delayed_messages"]) }}
{{ empty("ssbroker_internal", ["scheduled", "outgoing", "held_lanes", "rejections"]) }}
    -- The pump forgets its dialogs, or it would blame their targets for the ends below. What it knows about targets stays.
{{ empty("ssbroker_internal", ["dialogs", "separate_dialogs", "unread_errors", "close_attempts", "explained_ends"]) }}
    -- WITH CLEANUP deletes the queued and the pending messages, and sends nothing to the peers of the original. The server drops an
    -- event notification whose dialog has ended, so events are received instead.
    DECLARE conversations CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT conversation_handle FROM sys.conversation_endpoints WHERE service_contract_id <> @events;
    OPEN conversations;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM conversations INTO @handle;
        IF @@FETCH_STATUS <> 0 BREAK;
        IF EXISTS (SELECT 1 FROM sys.conversation_endpoints WHERE conversation_handle = @handle) END CONVERSATION @handle WITH CLEANUP;
    END;
    DEALLOCATE conversations;
    DECLARE queues CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT QUOTENAME(SCHEMA_NAME(schema_id)) + N'.' + QUOTENAME(name) FROM sys.service_queues WHERE is_ms_shipped = 0 AND is_receive_enabled = 1;
    OPEN queues;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM queues INTO @queue;
        IF @@FETCH_STATUS <> 0 BREAK;
        EXEC (N'DECLARE @received TABLE (handle uniqueidentifier);
            WHILE 1 = 1
            BEGIN;
                RECEIVE conversation_handle FROM ' + @queue + N' INTO @received;
                IF @@ROWCOUNT = 0 BREAK;
            END;');
    END;
    DEALLOCATE queues;
{{ empty("ssbroker", ["work_items", "retries", "attempts", "dead_letters", "unsent", "waiter_messages", "waiters", "finished_jobs", "dead_jobs"]) }}
    COMMIT;
END TRY
BEGIN CATCH
    IF XACT_STATE() <> 0 ROLLBACK;
    SET LOCK_TIMEOUT -1;
    THROW;
END CATCH;
SET LOCK_TIMEOUT -1;
PRINT CONCAT(N'Deleted the messages of ', DB_NAME(), N'. Its schedules are paused, and its watches are stale.');
IF EXISTS (SELECT 1 FROM sys.transmission_queue) OR EXISTS (
    SELECT 1 FROM sys.conversation_endpoints AS e JOIN sys.services AS s ON s.service_id = e.service_id
    JOIN sys.service_queues AS q ON q.object_id = s.service_queue_id WHERE q.is_receive_enabled = 0)
    PRINT N'Event notifications may still be pending, or wait in a disabled queue. SET NEW_BROKER deletes them.';
IF EXISTS (SELECT 1 FROM sys.routes WHERE UPPER(address) <> N'LOCAL')
    PRINT N'New messages still follow the routes of the original to other servers. Check sys.routes.';
GO
