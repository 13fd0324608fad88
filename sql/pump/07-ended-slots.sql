-- Ended slots: the backlog that stays in the target's queue when the sender's side of a slot's dialog is ended. A new dialog would
-- overtake it, so the pump carries the slot's messages until the target has received that backlog.

-- With TOP, the server is assumed to seek each endpoint instead of joining all of them.
CREATE OR ALTER VIEW [ssbroker_internal].[ended_slot_dialogs] AS
SELECT s.route, s.lane, s.conversation_handle, s.conversation_id
FROM [ssbroker_internal].[slot_dialogs] AS s WITH (NOLOCK)
WHERE ISNULL((
    SELECT TOP (1) e.state
    FROM sys.conversation_endpoints AS e WITH (NOLOCK)
    WHERE e.conversation_handle = s.conversation_handle), 'CD') IN ('CD', 'DO');
GO
-- Whether an ended dialog of this lane has a backlog. It forgets the others. In a sender's transaction, the target's sides of those
-- dialogs stay locked until the commit.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[check_ended_slots] @route binary(32), @lane int, @has_backlog bit OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    -- Under XACT_ABORT ON, even a caught lock timeout dooms the transaction. READPAST is an error under SERIALIZABLE. The caller's
    -- settings return when the procedure ends.
    SET XACT_ABORT OFF;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    SET @has_backlog = 0;
    IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[ended_slot_dialogs] WHERE route = @route AND lane = @lane) RETURN;

    DECLARE @handle uniqueidentifier, @conversation uniqueidentifier, @is_received bit;
    DECLARE ended CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT conversation_handle, conversation_id FROM [ssbroker_internal].[ended_slot_dialogs] WHERE route = @route AND lane = @lane;
    OPEN ended;
    WHILE @has_backlog = 0
    BEGIN
        FETCH NEXT FROM ended INTO @handle, @conversation;
        IF @@FETCH_STATUS <> 0 BREAK;

        BEGIN TRANSACTION;
        EXEC [ssbroker_internal].[check_received] @handle, @conversation, @is_received OUTPUT;
        IF @is_received = 1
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
        SELECT DISTINCT TOP (200) route, lane FROM [ssbroker_internal].[ended_slot_dialogs];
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
