-- Sending: adding to the log, beginning dialogs and waking the pump. These procedures also run in the transactions of
-- callers.

-- Reserves @count consecutive numbers. NEXT VALUE FOR would fail under a caller's SET ROWCOUNT.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[take_numbers] @count bigint, @first bigint OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @range sql_variant;
    EXEC sys.sp_sequence_get_range N'ssbroker_internal.numbers', @count, @range OUTPUT;
    SET @first = CAST(@range AS bigint);
END;
GO
-- Adds a message to the log. The same key always gives the same lane.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[append]
    @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128), @key nvarchar(4000),
    @type nvarchar(256), @body varbinary(max)
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @route binary(32) = [ssbroker_internal].[route_of](@from, @to, @contract, @instance),
        @hash binary(32) = HASHBYTES('SHA2_256', ISNULL(@key, CAST(NEWID() AS nvarchar(36)))),
        @number bigint, @first_lane int = 0;
    IF @key IS NULL
        SELECT @first_lane = unordered_lane
        FROM [ssbroker_internal].[codes];
    EXEC [ssbroker_internal].[take_numbers] 1, @number OUTPUT;
    INSERT INTO [ssbroker_internal].[outgoing] WITH (ROWLOCK) (number, route, lane, from_service_name, to_service_name,
        contract_name, broker_instance, message_type_name, message_body)
    VALUES (@number, @route, @first_lane + CAST(SUBSTRING(@hash, 1, 1) AS int) % 16, @from, @to, @contract, @instance,
        @type, @body);
END;
GO
-- SEND reports a missing message type as error 208, which only a TRY block in a calling procedure is sure to catch.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[send_message]
    @handle uniqueidentifier, @type nvarchar(256), @body varbinary(max)
AS
    SEND ON CONVERSATION @handle MESSAGE TYPE @type (@body);
GO
-- A recurring schedule has a route of its own, which does not follow from the services.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[begin_dialog]
    @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128), @lane int,
    @handle uniqueidentifier OUTPUT, @route binary(32) = NULL
AS
BEGIN
    SET NOCOUNT ON;
    IF @instance IS NULL
        BEGIN DIALOG @handle FROM SERVICE @from TO SERVICE @to ON CONTRACT @contract WITH ENCRYPTION = OFF;
    ELSE
        BEGIN DIALOG @handle FROM SERVICE @from TO SERVICE @to, @instance ON CONTRACT @contract WITH ENCRYPTION = OFF;
    INSERT INTO [ssbroker_internal].[dialogs] WITH (ROWLOCK) (route, lane, conversation_handle, conversation_id,
        from_service_name, to_service_name, contract_name, broker_instance, is_retired, sent, used)
    SELECT ISNULL(@route, [ssbroker_internal].[route_of](@from, @to, @contract, @instance)), @lane, @handle,
        conversation_id, @from, @to, @contract, @instance, 0, 0, SYSUTCDATETIME()
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle;
END;
GO
-- Locks a working dialog that no other transaction is using, or begins one. Call it in a transaction. @sent is the
-- number of messages that were sent on it. The dialogs up to the handle @after are skipped.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[claim_dialog]
    @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @lane int,
    @handle uniqueidentifier OUTPUT, @is_new bit OUTPUT, @sent bigint = NULL OUTPUT, @after uniqueidentifier = NULL
AS
BEGIN
    SET NOCOUNT ON;
    -- READPAST is an error under SERIALIZABLE. The caller's level returns when the procedure ends.
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    DECLARE @route binary(32) = [ssbroker_internal].[route_of](@from, @to, @contract, NULL);
    SELECT @handle = NULL, @is_new = 0;
    SELECT TOP (1) @handle = conversation_handle
    FROM [ssbroker_internal].[dialogs] WITH (ROWLOCK, UPDLOCK, READPAST, READCOMMITTEDLOCK)
    WHERE route = @route AND lane = @lane AND is_retired = 0 AND (@after IS NULL OR conversation_handle > @after)
    ORDER BY route, lane, conversation_handle;

    IF @handle IS NOT NULL
    BEGIN
        SELECT @sent = send_sequence
        FROM sys.conversation_endpoints WITH (NOLOCK)
        WHERE conversation_handle = @handle AND state IN ('SO', 'CO');
        IF @@ROWCOUNT > 0 RETURN;
    END;

    -- A denial of VIEW DEFINITION hides the endpoints. A known dialog may then still work, and a new one could not be
    -- recorded.
    IF HAS_PERMS_BY_NAME(QUOTENAME(DB_NAME()), N'DATABASE', N'VIEW DEFINITION') = 0
    BEGIN
        IF @handle IS NOT NULL RETURN;
        THROW 50000, N'ssbroker_pump lacks VIEW DEFINITION, so it sees no dialog. Run ssbroker doctor.', 1;
    END;

    IF @handle IS NOT NULL
        UPDATE [ssbroker_internal].[dialogs] WITH (ROWLOCK)
        SET is_retired = 1
        WHERE route = @route AND lane = @lane AND conversation_handle = @handle;
    SELECT @is_new = 1, @sent = 0;
    EXEC [ssbroker_internal].[begin_dialog] @from, @to, @contract, NULL, @lane, @handle OUTPUT;
END;
GO
-- Sends the pump a message, unless the open transaction has sent one on the same dialog. @is_sent is 0 after an error.
-- Storing that error could fail a user's write. So `ssbroker verify` makes a call of its own, with @throws.
--
-- A transaction takes an application lock on the sequence number of its message, so no other transaction can send that
-- number. If it has the lock for the dialog's last message, that message is therefore its own. A rollback to a
-- savepoint keeps the lock, but is assumed to take send_sequence back.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[try_wake] @is_sent bit OUTPUT, @throws bit = 0 AS
BEGIN
    SET NOCOUNT ON;
    -- Under XACT_ABORT ON, even a caught error dooms the transaction.
    SET XACT_ABORT OFF;
    DECLARE @handle uniqueidentifier, @is_new bit, @sent bigint, @lock nvarchar(255), @outcome int,
        @lane int = (SELECT wake_lane FROM [ssbroker_internal].[codes]);

    SET @is_sent = 1;
    BEGIN TRY
        WHILE 1 = 1
        BEGIN
            EXEC [ssbroker_internal].[claim_dialog] N'//ssbroker/pump', N'//ssbroker/pump', N'DEFAULT', @lane,
                @handle OUTPUT, @is_new OUTPUT, @sent OUTPUT, @after = @handle;
            SET @lock = CONCAT(N'ssbroker.wake ', @sent - 1, N' ', @handle);
            IF APPLOCK_MODE('dbo', @lock, 'Transaction') = 'Exclusive' RETURN;

            SET @lock = CONCAT(N'ssbroker.wake ', @sent, N' ', @handle);
            EXEC @outcome = sp_getapplock
                @Resource = @lock, @LockMode = 'Exclusive', @LockTimeout = 0, @DbPrincipal = 'dbo';
            -- -1 is a timeout. Another transaction has rolled back to a savepoint, which frees the row but not its
            -- dialog.
            IF @outcome <> -1 OR @is_new = 1 BREAK;
        END;

        SET LOCK_TIMEOUT 0;
        SEND ON CONVERSATION @handle;
    END TRY
    BEGIN CATCH
        IF XACT_STATE() <> 1 OR @throws = 1 THROW;
        SET @is_sent = 0;
    END CATCH;
END;
GO
-- Makes the pump run after the commit. If both attempts fail, the pump's timer does that.
CREATE OR ALTER PROCEDURE [ssbroker].[wake_pump] WITH EXECUTE AS 'ssbroker_pump' AS
BEGIN
    SET NOCOUNT, XACT_ABORT ON;
    DECLARE @is_sent bit;
    BEGIN TRANSACTION;
    EXEC [ssbroker_internal].[try_wake] @is_sent OUTPUT;
    IF @is_sent = 0 EXEC [ssbroker_internal].[try_wake] @is_sent OUTPUT;
    COMMIT;
END;
GO
-- Sends on a pooled dialog in the open transaction. It does not wait for a reader of replies, and it survives a dialog
-- that fails at this very moment. In both cases @is_sent is 0. @throws is as for try_wake.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[try_send]
    @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @type nvarchar(256), @body varbinary(max),
    @is_sent bit OUTPUT, @is_new bit OUTPUT, @throws bit = 0
AS
BEGIN
    SET NOCOUNT ON;
    -- A trigger starts with XACT_ABORT ON, under which even a caught error dooms the transaction.
    SET XACT_ABORT OFF;
    -- A conversation has one reader at a time, so messages without a key are spread over 16 dialogs.
    DECLARE @handle uniqueidentifier,
        @lane int = (
            SELECT unkeyed_lane - CAST(SUBSTRING(CAST(NEWID() AS binary(16)), 1, 1) AS int) % 16
            FROM [ssbroker_internal].[codes]);

    SET @is_sent = 0;
    BEGIN TRY
        EXEC [ssbroker_internal].[claim_dialog] @from, @to, @contract, @lane, @handle OUTPUT, @is_new OUTPUT;
        SET LOCK_TIMEOUT 0;
        SEND ON CONVERSATION @handle MESSAGE TYPE @type (@body);
        SET @is_sent = 1;
    END TRY
    BEGIN CATCH
        IF XACT_STATE() <> 1 OR @throws = 1 THROW;
    END CATCH;
END;
GO
-- Wakes the pump if anything waits for it and its timer is gone, as after NEW_BROKER or a script that ends all
-- conversations. The activator and the consumers of watches call this every few seconds. Its name is from a version
-- that did so only for watches.
CREATE OR ALTER PROCEDURE [ssbroker].[resume_watches] WITH EXECUTE AS 'ssbroker_pump' AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @has_work bit = 0,
        @timer_lane int = (SELECT timer_lane FROM [ssbroker_internal].[codes]),
        @own_route binary(32) =
            [ssbroker_internal].[route_of](N'//ssbroker/pump', N'//ssbroker/pump', N'DEFAULT', NULL);

    -- The dialog_timer of a timer that has fired is in 1900.
    IF EXISTS (
        SELECT 1
        FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK)
        WHERE d.route = @own_route
            AND d.lane = @timer_lane
            AND EXISTS (
                SELECT 1
                FROM sys.conversation_endpoints AS e WITH (NOLOCK)
                WHERE e.conversation_handle = d.conversation_handle AND e.state = 'SO' AND e.dialog_timer > '20000101'))
        RETURN;

    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[outgoing] WITH (NOLOCK))
        OR EXISTS (SELECT 1 FROM [ssbroker_internal].[scheduled] WITH (NOLOCK))
        OR EXISTS (SELECT 1 FROM [ssbroker].[delayed_messages] WITH (NOLOCK))
        OR EXISTS (SELECT 1 FROM [ssbroker_internal].[separate_dialogs] WITH (NOLOCK))
        OR EXISTS (SELECT 1 FROM [ssbroker_internal].[unread_errors] WITH (NOLOCK))
        OR EXISTS (SELECT 1 FROM [ssbroker_internal].[dialogs] WITH (NOLOCK) WHERE route <> @own_route)
        SET @has_work = 1;
    IF OBJECT_ID(N'ssbroker_internal.schedules', N'U') IS NOT NULL
        IF EXISTS (SELECT 1 FROM [ssbroker_internal].[schedules] WITH (NOLOCK) WHERE is_paused = 0) SET @has_work = 1;
    IF OBJECT_ID(N'ssbroker_internal.watches', N'U') IS NOT NULL
        IF EXISTS (SELECT 1 FROM [ssbroker_internal].[watches] WITH (NOLOCK)) SET @has_work = 1;
    IF @has_work = 0 OR CAST(DATABASEPROPERTYEX(DB_NAME(), 'Updateability') AS nvarchar(60)) <> N'READ_WRITE' RETURN;

    -- Messages must not pile up for a pump that cannot run.
    IF NOT EXISTS (
        SELECT 1
        FROM sys.service_queues WITH (NOLOCK)
        WHERE object_id = OBJECT_ID(N'ssbroker_internal.pump_queue') AND is_receive_enabled = 1)
        RETURN;
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[pump_queue] WITH (NOLOCK)) RETURN;

    IF EXISTS (
        SELECT 1
        FROM sys.transmission_queue WITH (NOLOCK)
        WHERE to_service_name = N'//ssbroker/pump'
            AND from_service_name = N'//ssbroker/pump'
            AND message_type_name = N'DEFAULT')
        RETURN;
    EXEC [ssbroker].[wake_pump];
END;
GO
CREATE OR ALTER PROCEDURE [ssbroker_internal].[set_timer] @seconds int AS
BEGIN
    SET NOCOUNT ON;
    SET XACT_ABORT ON;
    DECLARE @handle uniqueidentifier, @is_new bit, @lane int = (SELECT timer_lane FROM [ssbroker_internal].[codes]);
    BEGIN TRANSACTION;
    EXEC [ssbroker_internal].[claim_dialog]
        N'//ssbroker/pump', N'//ssbroker/pump', N'DEFAULT', @lane, @handle OUTPUT, @is_new OUTPUT;
    BEGIN CONVERSATION TIMER (@handle) TIMEOUT = @seconds;

    -- No target can end the timer's dialog. Whatever did, such as NEW_BROKER or a restore, has ended the other dialogs
    -- too.
    IF @is_new = 1
        AND EXISTS (SELECT 1 FROM [ssbroker_internal].[dialogs] WITH (NOLOCK) WHERE lane = @lane AND is_retired = 1)
        INSERT INTO [ssbroker_internal].[explained_ends] WITH (ROWLOCK) (conversation_handle, noted)
        SELECT DISTINCT d.conversation_handle, SYSUTCDATETIME()
        FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK)
        WHERE NOT EXISTS (
                SELECT 1
                FROM sys.conversation_endpoints AS e WITH (NOLOCK)
                WHERE e.conversation_handle = d.conversation_handle AND e.state IN ('SO', 'CO', 'DI'))
            AND NOT EXISTS (
                SELECT 1
                FROM [ssbroker_internal].[explained_ends] AS x WITH (NOLOCK)
                WHERE x.conversation_handle = d.conversation_handle);
    COMMIT;
END;
GO
-- Leaves it to the pump to end a new dialog that carries one message. @lane is NULL for a message without a key.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[track_separate]
    @handle uniqueidentifier, @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128),
    @lane int
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @now datetime2(3) = SYSUTCDATETIME(), @unordered_lane int, @timer_lane int, @timer uniqueidentifier,
        @own_route binary(32) =
            [ssbroker_internal].[route_of](N'//ssbroker/pump', N'//ssbroker/pump', N'DEFAULT', NULL);
    SELECT @lane = ISNULL(@lane, separate_lane), @unordered_lane = unordered_lane, @timer_lane = timer_lane
    FROM [ssbroker_internal].[codes];
    INSERT INTO [ssbroker_internal].[separate_dialogs] WITH (ROWLOCK) (conversation_handle, conversation_id, route,
        lane, from_service_name, to_service_name, contract_name, broker_instance, is_awaited, begun, check_at)
    SELECT @handle, conversation_id, [ssbroker_internal].[route_of](@from, @to, @contract, @instance), @lane, @from,
        @to, @contract, @instance, CASE WHEN @lane < @unordered_lane THEN 1 ELSE 0 END, @now, DATEADD(second, 1, @now)
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle;

    -- Waking the pump costs a second message, and its timer is soon enough.
    SELECT @timer = conversation_handle
    FROM [ssbroker_internal].[dialogs] WITH (NOLOCK)
    WHERE route = @own_route AND lane = @timer_lane AND is_retired = 0;
    IF @timer IS NOT NULL
        IF EXISTS (
            SELECT 1
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE conversation_handle = @timer AND state = 'SO')
            RETURN;
    EXEC [ssbroker].[wake_pump];
END;
GO
CREATE OR ALTER PROCEDURE [ssbroker_internal].[begin_separate]
    @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128), @lane int,
    @handle uniqueidentifier OUTPUT
AS
BEGIN
    SET NOCOUNT ON;
    IF @instance IS NULL
        BEGIN DIALOG @handle FROM SERVICE @from TO SERVICE @to ON CONTRACT @contract WITH ENCRYPTION = OFF;
    ELSE
        BEGIN DIALOG @handle FROM SERVICE @from TO SERVICE @to, @instance ON CONTRACT @contract WITH ENCRYPTION = OFF;
    EXEC [ssbroker_internal].[track_separate] @handle, @from, @to, @contract, @instance, @lane;
END;
GO
