-- Ended slots: the backlog that stays in the target's queue when a slot's dialog fails, or its sender's side is ended.
-- A new dialog would overtake it, so the pump carries the slot's messages until the target has received that backlog.

-- With TOP, the server is assumed to seek each endpoint instead of joining all of them.
CREATE OR ALTER VIEW [ssbroker_internal].[ended_slot_dialogs] AS
SELECT s.route, s.lane, s.conversation_handle, s.conversation_id, IIF(e.state = 'ER', 1, 0) AS is_failed
FROM [ssbroker_internal].[slot_dialogs] AS s WITH (NOLOCK)
OUTER APPLY (
    SELECT TOP (1) state
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = s.conversation_handle
) AS e
WHERE ISNULL(e.state, 'CD') IN ('CD', 'DO', 'ER');
GO
-- Whether an ended dialog of this lane has a backlog. It forgets the others. In a sender's transaction, the target's
-- sides of those dialogs stay locked until the commit.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[check_ended_slots]
    @route binary(32), @lane int, @has_backlog bit OUTPUT
AS
BEGIN
    SET NOCOUNT ON;
    -- Under XACT_ABORT ON, even a caught lock timeout dooms the transaction. READPAST is an error under SERIALIZABLE.
    -- The caller's settings return when the procedure ends.
    SET XACT_ABORT OFF;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    SET @has_backlog = 0;
    IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[ended_slot_dialogs] WHERE route = @route AND lane = @lane) RETURN;

    DECLARE @handle uniqueidentifier, @conversation uniqueidentifier, @is_failed bit, @is_received bit;
    DECLARE ended CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT conversation_handle, conversation_id, is_failed
        FROM [ssbroker_internal].[ended_slot_dialogs]
        WHERE route = @route AND lane = @lane;
    OPEN ended;
    WHILE @has_backlog = 0
    BEGIN
        FETCH NEXT FROM ended INTO @handle, @conversation, @is_failed;
        IF @@FETCH_STATUS <> 0 BREAK;

        -- The pending messages of a failed dialog never arrive on it. Its row stays until they have been moved.
        BEGIN TRANSACTION;
        EXEC [ssbroker_internal].[check_received]
            @handle, @conversation, @is_received OUTPUT, @ignores_pending = @is_failed;
        IF @is_received = 1 AND [ssbroker_internal].[has_pending](@handle) = 0
            DELETE s
            FROM [ssbroker_internal].[slot_dialogs] AS s WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
            WHERE route = @route AND lane = @lane AND conversation_handle = @handle;
        COMMIT;
        SET @has_backlog = 1 - @is_received;
    END;
END;
GO
-- Forgets the ended dialogs of the slots that no sender uses any more.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[sweep_ended_slots] AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @route binary(32), @lane int, @has_backlog bit;
    DECLARE lanes CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT DISTINCT TOP (200) route, lane
        FROM [ssbroker_internal].[ended_slot_dialogs];
    OPEN lanes;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM lanes INTO @route, @lane;
        IF @@FETCH_STATUS <> 0 BREAK;

        BEGIN TRY
            EXEC [ssbroker_internal].[check_ended_slots] @route, @lane, @has_backlog OUTPUT;
        END TRY
        BEGIN CATCH
            IF XACT_STATE() <> 0 ROLLBACK;
            EXEC [ssbroker_internal].[store_error] N'sweep_ended_slots';
        END CATCH;
    END;
END;
GO
-- How many messages of a slot's dialog its target has discarded, because it had ended its side before they arrived. A
-- disabled queue causes that, because it holds back the EndDialog message too. The number is stored, since it can be
-- counted only while both endpoints exist. It is assumed that a closed endpoint keeps its receive_sequence.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[count_lost] @handle uniqueidentifier, @lost bigint = NULL OUTPUT
WITH EXECUTE AS 'ssbroker_pump' AS
BEGIN
    SET NOCOUNT ON;
    -- Under XACT_ABORT ON, even a caught error dooms the transaction.
    SET XACT_ABORT OFF;
    SET @lost = 0;
    IF OBJECT_ID(N'ssbroker_internal.delivered_dialogs', N'U') IS NULL RETURN;

    DECLARE @conversation uniqueidentifier, @sent bigint, @pending bigint, @arrived bigint, @target uniqueidentifier;
    SELECT @lost = ISNULL(lost, 0)
    FROM [ssbroker_internal].[delivered_dialogs] WITH (NOLOCK)
    WHERE conversation_handle = @handle;
    IF @lost > 0 RETURN;

    -- That mark in the group is for the dialogs of a pool.
    SELECT @conversation = conversation_id, @sent = send_sequence
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle
        AND state IN ('DI', 'ER')
        AND CAST(conversation_group_id AS nchar(36)) LIKE N'55B0C0DE-0004-%';
    IF @conversation IS NULL RETURN;

    SELECT @pending = COUNT_BIG(*)
    FROM sys.transmission_queue WITH (NOLOCK)
    WHERE conversation_handle = @handle AND is_conversation_error = 0 AND is_end_of_dialog = 0;
    SET @target = [ssbroker_internal].[target_of](@handle, @conversation);
    SELECT @arrived = receive_sequence
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @target AND state IN ('CD', 'DO');

    -- The state is read again, because the end of our side would also have emptied the transmission queue.
    SELECT @lost = @sent - @pending - @arrived
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle AND state IN ('DI', 'ER') AND @sent - @pending > @arrived;
    IF @lost = 0 RETURN;

    BEGIN TRY
        UPDATE d
        SET lost = @lost
        FROM [ssbroker_internal].[delivered_dialogs] AS d WITH (ROWLOCK, FORCESEEK)
        WHERE conversation_handle = @handle;
        IF @@ROWCOUNT = 0
            INSERT INTO [ssbroker_internal].[delivered_dialogs] WITH (ROWLOCK) (conversation_handle, noted, lost)
            VALUES (@handle, SYSUTCDATETIME(), @lost);
    END TRY
    BEGIN CATCH
        -- 2627: another session has just stored it.
        IF ERROR_NUMBER() <> 2627 THROW;
    END CATCH;
END;
GO
IF NOT EXISTS (
    SELECT 1
    FROM sys.database_permissions
    WHERE class = 1
        AND state = 'D'
        AND major_id = OBJECT_ID(N'ssbroker_internal.count_lost')
        AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N'public'))
    GRANT EXECUTE ON [ssbroker_internal].[count_lost] TO [public];
GO
