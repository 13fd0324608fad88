-- Ending: the steps that end one side of a dialog without losing a message.

-- Where a shared or separate dialog leads, and the lane of the log to which its messages return.
CREATE OR ALTER FUNCTION [ssbroker_internal].[destination_of] (@handle uniqueidentifier) RETURNS TABLE AS RETURN
    SELECT d.route, CASE WHEN d.lane <= c.unkeyed_lane THEN c.unordered_lane WHEN d.lane < 0 THEN 0 ELSE d.lane END AS lane,
        d.from_service_name, d.to_service_name, d.contract_name, d.broker_instance
    FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK) CROSS JOIN [ssbroker_internal].[codes] AS c WHERE d.conversation_handle = @handle
    UNION ALL
    SELECT route, lane, from_service_name, to_service_name, contract_name, broker_instance
    FROM [ssbroker_internal].[separate_dialogs] WITH (NOLOCK) WHERE conversation_handle = @handle;
GO
-- Calls target_of, and stores the result if the dialog is a separate one.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[find_target] @handle uniqueidentifier, @conversation uniqueidentifier, @target uniqueidentifier OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    SET @target = [ssbroker_internal].[target_of](@handle, @conversation);
    IF @target IS NOT NULL
        UPDATE s SET target_handle = @target FROM [ssbroker_internal].[separate_dialogs] AS s WITH (ROWLOCK, FORCESEEK)
        WHERE conversation_handle = @handle AND target_handle IS NULL;
END;
GO
-- Whether the target of a working dialog was in this database, and has vanished. END CONVERSATION WITH CLEANUP does that, and
-- sends nothing to the initiator.
CREATE OR ALTER FUNCTION [ssbroker_internal].[is_abandoned] (@handle uniqueidentifier, @conversation uniqueidentifier) RETURNS bit AS
BEGIN
    IF [ssbroker_internal].[target_of](@handle, @conversation) IS NOT NULL RETURN 0;
    DECLARE @own nvarchar(128) = (SELECT CAST(service_broker_guid AS nvarchar(36)) FROM sys.databases WITH (NOLOCK) WHERE database_id = DB_ID());
    IF NOT EXISTS (SELECT 1 FROM sys.conversation_endpoints WITH (NOLOCK)
        WHERE conversation_handle = @handle AND state = 'CO' AND UPPER(far_broker_instance) = @own) RETURN 0;
    IF EXISTS (SELECT 1 FROM sys.transmission_queue WITH (NOLOCK) WHERE conversation_handle = @handle) RETURN 0;
    -- This read waits for an END that is not committed. It also finds a target whose first message has just arrived.
    RETURN CASE WHEN EXISTS (SELECT 1 FROM sys.conversation_endpoints WHERE conversation_id = @conversation AND is_initiator = 0) THEN 0 ELSE 1 END;
END;
GO
-- The pump takes this lock as 'Shared' wherever it sends or closes a dialog, so that 'Exclusive' pauses it for one transaction.
-- The pump treats error 51222 like the server's own lock timeout, 1222.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[lock_pump] @mode varchar(32) AS
BEGIN
    DECLARE @outcome int;
    EXEC @outcome = sp_getapplock @Resource = N'ssbroker_internal.pump', @LockMode = @mode, @DbPrincipal = 'dbo';
    IF @outcome < 0 THROW 51222, N'The pump is locked by another session. Try again.', 1;
END;
GO
-- Locks the group of a conversation and checks its unread messages. @queue is NULL if the queue is disabled, and @has_unread is
-- then 1. Four messages are enough to find one of the application among those of the broker.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[check_unread]
    @handle uniqueidentifier, @queue nvarchar(600) OUTPUT, @has_unread bit OUTPUT, @error nvarchar(max) OUTPUT
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @service int = (SELECT service_id FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle);
    SELECT @queue = NULL, @has_unread = 1, @error = NULL;
    SELECT @queue = QUOTENAME(SCHEMA_NAME(q.schema_id)) + N'.' + QUOTENAME(q.name)
    FROM sys.services AS s JOIN sys.service_queues AS q ON q.object_id = s.service_queue_id
    WHERE s.service_id = @service AND q.is_receive_enabled = 1;
    IF @queue IS NULL RETURN;
    DECLARE @sql nvarchar(max) = N'
        DECLARE @unread TABLE (type nvarchar(256) COLLATE Latin1_General_BIN2, body varbinary(max));
        RECEIVE TOP (4) message_type_name, message_body FROM ' + @queue + N' INTO @unread WHERE conversation_handle = @handle;
        SELECT @has_unread = COUNT(*) FROM @unread WHERE type NOT LIKE @system + N''%'';
        SELECT @error = CAST(body AS nvarchar(max)) FROM @unread WHERE type = @system + N''Error'';';
    SAVE TRANSACTION before_check;
    EXEC sp_executesql @sql, N'@handle uniqueidentifier, @system nvarchar(60), @has_unread bit OUTPUT, @error nvarchar(max) OUTPUT',
        @handle, N'http://schemas.microsoft.com/SQL/ServiceBroker/', @has_unread OUTPUT, @error OUTPUT;
    BEGIN TRY
        ROLLBACK TRANSACTION before_check;
    END TRY
    BEGIN CATCH
        -- The savepoint is gone, and no caller may commit this RECEIVE.
        IF @@TRANCOUNT > 0 ROLLBACK;
        THROW;
    END CATCH;
END;
GO
-- Ends our side of a dialog that is over, unless a reply is unread. Its pending messages return to the front of the log, or move
-- to ssbroker.unsent if they would fail again.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[end_initiator] @handle uniqueidentifier, @is_ended bit OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @state char(2) = (SELECT state FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle);
    SET @is_ended = 1;
    IF ISNULL(@state, 'CD') IN ('CD', 'DO') RETURN;
    DECLARE @queue nvarchar(600), @has_unread bit, @error nvarchar(max), @code int, @reason nvarchar(max);
    EXEC [ssbroker_internal].[check_unread] @handle, @queue OUTPUT, @has_unread OUTPUT, @error OUTPUT;
    -- The methods of xml would need QUOTED_IDENTIFIER, which sqlcmd turns off.
    SET @code = TRY_CAST(SUBSTRING(@error, CHARINDEX(N'<Code>', @error) + 6,
        ABS(CHARINDEX(N'</Code>', @error) - CHARINDEX(N'<Code>', @error) - 6)) AS int);
    SET @reason = REPLACE(SUBSTRING(@error, CHARINDEX(N'<Description>', @error) + 13, 3000), N'</Description></Error>', N'');
    SET @reason = REPLACE(REPLACE(REPLACE(REPLACE(REPLACE(@reason,
        N'&lt;', N'<'), N'&gt;', N'>'), N'&quot;', N'"'), N'&apos;', N''''), N'&amp;', N'&');
    -- The pump discards the replies to its own service.
    IF @has_unread = 1 AND ISNULL(@queue, N'') <> N'[ssbroker_internal].[pump_queue]'
    BEGIN
        IF OBJECT_ID(N'ssbroker_internal.note_rejected_run', N'P') IS NOT NULL EXEC [ssbroker_internal].[note_rejected_run] @handle, @code, @reason;
        SET @is_ended = 0;
        RETURN;
    END;

    DECLARE @pending TABLE (position bigint NOT NULL, type nvarchar(256) NOT NULL, body varbinary(max) NULL);
    INSERT INTO @pending SELECT message_sequence_number, message_type_name, message_body FROM sys.transmission_queue
    WHERE conversation_handle = @handle AND is_conversation_error = 0 AND is_end_of_dialog = 0
        AND to_service_name <> N'//ssbroker/pump';
    DECLARE @first bigint = (SELECT MIN(position) FROM @pending), @last bigint = (SELECT MAX(position) FROM @pending);
    DECLARE @has_options bit = 0, @mark nvarchar(30) = N'';
    IF @first IS NOT NULL
        SELECT @has_options = 1, @mark = IIF(d.lane = c.encrypted_lane, c.encryption_mark, N'')
        FROM [ssbroker_internal].[destination_of](@handle) AS d JOIN [ssbroker_internal].[codes] AS c ON d.lane IN (c.options_lane, c.encrypted_lane);
    -- The messages up to this position are not sent again.
    DECLARE @rejected bigint = CASE
        WHEN @has_options = 1 THEN @last
        WHEN @state IN ('DI', 'CO') OR @code > 0 OR @queue = N'[ssbroker_internal].[pump_queue]' THEN -1
        WHEN @code IN (-8489, -8462, -9719, -9720, -28052) THEN -1 -- lifetime, lost endpoint, restore, lost session key
        WHEN @code IN (-9615, -8430) THEN @first -- an invalid body
        ELSE @last END;
    IF @first IS NOT NULL
    BEGIN
        INSERT INTO [ssbroker].[unsent] (noted, conversation_handle, message_sequence_number, from_service_name, to_service_name,
            contract_name, broker_instance, message_type_name, error_code, reason, message_body)
        SELECT SYSUTCDATETIME(), @handle, p.position, d.from_service_name, d.to_service_name, d.contract_name, d.broker_instance,
            p.type, @code, LEFT(@mark + ISNULL(@reason, N'the conversation failed for an unknown reason'), 3000), p.body
        FROM @pending AS p CROSS JOIN [ssbroker_internal].[destination_of](@handle) AS d WHERE p.position <= @rejected ORDER BY p.position;
        DECLARE @front bigint = ISNULL((SELECT MIN(number) FROM [ssbroker_internal].[outgoing] WITH (NOLOCK) WHERE number < 0), 0);
        INSERT INTO [ssbroker_internal].[outgoing] WITH (ROWLOCK) (number, route, lane, from_service_name, to_service_name, contract_name,
            broker_instance, message_type_name, message_body)
        SELECT @front - 1 - (@last - p.position), d.route, d.lane, d.from_service_name,
            d.to_service_name, d.contract_name, d.broker_instance, p.type, p.body
        FROM @pending AS p CROSS JOIN [ssbroker_internal].[destination_of](@handle) AS d WHERE p.position > @rejected;
    END;
    IF OBJECT_ID(N'ssbroker_internal.note_rejected_run', N'P') IS NOT NULL EXEC [ssbroker_internal].[note_rejected_run] @handle, @code, @reason;
    -- A dialog that is over in this state is abandoned, so nobody would acknowledge its end.
    IF @state = 'CO' END CONVERSATION @handle WITH CLEANUP;
    ELSE END CONVERSATION @handle;
END;
GO
-- Ends the target's side of a dialog, if that is in this database and has nothing unread. With @requeue, its unread messages return
-- to the front of the log first, so that the messages of the lane's next dialog cannot overtake them. Those of a dialog with
-- options move to ssbroker.unsent instead. @is_ended is NULL if there is nothing to end.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[end_target]
    @handle uniqueidentifier, @conversation uniqueidentifier, @requeue bit, @is_ended bit OUTPUT
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @target uniqueidentifier, @group uniqueidentifier, @queue nvarchar(600), @has_unread bit, @error nvarchar(max);
    SET @target = [ssbroker_internal].[target_of](@handle, @conversation);
    SELECT @group = conversation_group_id FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @target AND state NOT IN ('CD', 'DO');
    SET @is_ended = CASE WHEN @group IS NOT NULL THEN 0 END;
    IF @group IS NULL RETURN;
    EXEC [ssbroker_internal].[check_unread] @target, @queue OUTPUT, @has_unread OUTPUT, @error OUTPUT;
    IF @requeue = 0
    BEGIN
        IF @has_unread = 1 RETURN;
        -- Handlers have yet to reply to these messages.
        IF OBJECT_ID(N'ssbroker.work_items', N'U') IS NOT NULL
            IF EXISTS (SELECT 1 FROM [ssbroker].[work_items] WITH (NOLOCK) WHERE conversation_group_id = @group) RETURN;
        IF OBJECT_ID(N'ssbroker.retries', N'U') IS NOT NULL
            IF EXISTS (SELECT 1 FROM [ssbroker].[retries] WITH (NOLOCK) WHERE conversation_handle = @target) RETURN;
    END
    ELSE IF @queue IS NULL
        THROW 50000, N'The queue of the target service is disabled.', 1;
    ELSE IF @has_unread = 1
    BEGIN
        DECLARE @reason nvarchar(3000), @code int = TRY_CAST(SUBSTRING(@error, CHARINDEX(N'<Code>', @error) + 6,
            ABS(CHARINDEX(N'</Code>', @error) - CHARINDEX(N'<Code>', @error) - 6)) AS int);
        SELECT @reason = IIF(d.lane = c.encrypted_lane, c.encryption_mark, N'') + N'the conversation failed before the target received the message'
        FROM [ssbroker_internal].[destination_of](@handle) AS d JOIN [ssbroker_internal].[codes] AS c ON d.lane IN (c.options_lane, c.encrypted_lane);
        DECLARE @sql nvarchar(max) = N'
            DECLARE @unread TABLE (position bigint, type nvarchar(256) COLLATE Latin1_General_BIN2, body varbinary(max));
            RECEIVE message_sequence_number, message_type_name, message_body FROM ' + @queue + N' INTO @unread
            WHERE conversation_handle = @target;
            IF @reason IS NOT NULL
            BEGIN
                INSERT INTO [ssbroker].[unsent] (noted, conversation_handle, message_sequence_number, from_service_name, to_service_name,
                    contract_name, broker_instance, message_type_name, error_code, reason, message_body)
                SELECT SYSUTCDATETIME(), @handle, u.position, d.from_service_name, d.to_service_name, d.contract_name, d.broker_instance,
                    u.type, @code, @reason, u.body
                FROM @unread AS u CROSS JOIN [ssbroker_internal].[destination_of](@handle) AS d
                WHERE u.type NOT LIKE N''http://schemas.microsoft.com/SQL/ServiceBroker/%'' ORDER BY u.position;
                RETURN;
            END;
            DECLARE @last bigint = (SELECT MAX(position) FROM @unread),
                @front bigint = ISNULL((SELECT MIN(number) FROM [ssbroker_internal].[outgoing] WITH (NOLOCK) WHERE number < 0), 0);
            INSERT INTO [ssbroker_internal].[outgoing] WITH (ROWLOCK) (number, route, lane, from_service_name, to_service_name, contract_name,
                broker_instance, message_type_name, message_body)
            SELECT @front - 1 - (@last - u.position), d.route, d.lane, d.from_service_name, d.to_service_name, d.contract_name,
                d.broker_instance, u.type, u.body
            FROM @unread AS u CROSS JOIN [ssbroker_internal].[destination_of](@handle) AS d
            WHERE u.type NOT LIKE N''http://schemas.microsoft.com/SQL/ServiceBroker/%'';';
        EXEC sp_executesql @sql, N'@handle uniqueidentifier, @target uniqueidentifier, @code int, @reason nvarchar(3000)',
            @handle, @target, @code, @reason;
    END;
    END CONVERSATION @target;
    SET @is_ended = 1;
END;
GO
-- Whether the target, in this database, has committed the RECEIVE of every message on this dialog. Call it in a transaction. A
-- reader that is working on a message causes a lock timeout.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[check_received] @handle uniqueidentifier, @conversation uniqueidentifier, @is_received bit OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    SET LOCK_TIMEOUT 0;
    SET @is_received = 0;
    IF EXISTS (SELECT 1 FROM sys.transmission_queue WITH (NOLOCK)
        WHERE conversation_handle = @handle AND is_conversation_error = 0 AND is_end_of_dialog = 0) RETURN;
    DECLARE @target uniqueidentifier, @state char(2), @queue nvarchar(600), @has_unread bit = 0, @error nvarchar(max);
    EXEC [ssbroker_internal].[find_target] @handle, @conversation, @target OUTPUT;
    BEGIN TRY
        -- These reads wait for an END that is not committed.
        IF @target IS NULL
            SELECT @target = conversation_handle FROM sys.conversation_endpoints WHERE conversation_id = @conversation AND is_initiator = 0;
        IF @target IS NOT NULL SELECT @state = state FROM sys.conversation_endpoints WHERE conversation_handle = @target;
        IF @state NOT IN ('CD', 'DO') EXEC [ssbroker_internal].[check_unread] @target, @queue OUTPUT, @has_unread OUTPUT, @error OUTPUT;
        -- A long worker commits its RECEIVE before the work, and keeps the order only within a conversation group. Older versions of
        -- this table lack the column that tells its rows from jobs.
        IF @has_unread = 0 AND COL_LENGTH(N'ssbroker.work_items', N'lost_leases') IS NOT NULL
            EXEC sp_executesql N'SELECT @found = COUNT(*) FROM [ssbroker].[work_items] WITH (NOLOCK)
                WHERE conversation_handle = @target AND lost_leases IS NULL;', N'@target uniqueidentifier, @found bit OUTPUT',
                @target, @has_unread OUTPUT;
        SET @is_received = 1 - @has_unread;
    END TRY
    BEGIN CATCH
        -- 8426: the target has just ended the conversation.
        IF ERROR_NUMBER() NOT IN (1222, 8426) OR XACT_STATE() <> 1 THROW;
    END CATCH;
END;
GO
-- Calls learn_from_end once for a shared dialog of the pump that is over. Call it in a transaction.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[learn_from_dialog] @handle uniqueidentifier, @conversation uniqueidentifier AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @from nvarchar(256), @to nvarchar(256), @had_keys bit, @queue nvarchar(600), @has_unread bit, @error nvarchar(max);
    SELECT @from = d.from_service_name, @to = d.to_service_name, @had_keys = CASE WHEN d.lane < c.unordered_lane THEN 1 ELSE 0 END
    FROM [ssbroker_internal].[destination_of](@handle) AS d CROSS JOIN [ssbroker_internal].[codes] AS c
    WHERE [ssbroker_internal].[follows_rule](d.route, d.from_service_name, d.to_service_name, d.contract_name, d.broker_instance) = 1;
    IF @to IS NULL RETURN;
    IF EXISTS (SELECT 1 FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle AND state = 'ER')
        EXEC [ssbroker_internal].[check_unread] @handle, @queue OUTPUT, @has_unread OUTPUT, @error OUTPUT;
    DECLARE @is_foreign_error bit = CASE WHEN @error LIKE N'%<Code>-8462<%' OR @error NOT LIKE N'%<Code>-%' THEN 1 WHEN @error IS NOT NULL THEN 0 END;
    EXEC [ssbroker_internal].[learn_from_end] @handle, @conversation, @from, @to, @is_foreign_error, @had_keys;
    EXEC [ssbroker_internal].[explain_end] @handle;
END;
GO
