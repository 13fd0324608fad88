-- Slot delays: sending the due messages of the library's slots as the library would. They travel on the slot's working
-- dialog. Without one, they go through the log, which waits for the slot's earlier dialogs. The pump never begins a
-- slot's dialog, so the library does that when it stores such a message.

-- The route of a slot's messages in the log. Senders find the same slot however they spell its broker instance.
CREATE OR ALTER FUNCTION [ssbroker_internal].[route_of_slot] (
    @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128)
) RETURNS binary(32) AS
BEGIN
    RETURN [ssbroker_internal].[route_of](@from, @to, @contract, UPPER(@instance COLLATE Latin1_General_BIN2));
END;
GO
-- The lane of a slot's messages in the log. The slot's group ends with its number.
CREATE OR ALTER FUNCTION [ssbroker_internal].[lane_of_slot] (@slot uniqueidentifier) RETURNS int AS
BEGIN
    RETURN CAST(SUBSTRING(CAST(@slot AS binary(16)), 16, 1) AS int) % 16;
END;
GO
-- The dialogs of a slot that our side has not ended. A slot has a second group, for a destination whose hash another
-- one has too. The ids of both end with the owner and the slot's number.
CREATE OR ALTER FUNCTION [ssbroker_internal].[dialogs_of_slot] (@slot uniqueidentifier, @route binary(32), @lane int)
RETURNS TABLE AS RETURN
    SELECT s.conversation_handle, s.conversation_id, e.state, e.lifetime,
        IIF(e.conversation_group_id = @slot, 1, 0) AS is_in_first_group
    FROM [ssbroker_internal].[slot_dialogs] AS s WITH (NOLOCK)
    CROSS APPLY (
        -- With TOP, the server is assumed to seek each endpoint instead of joining all of them.
        SELECT TOP (1) state, lifetime, conversation_group_id
        FROM sys.conversation_endpoints WITH (NOLOCK)
        WHERE conversation_handle = s.conversation_handle
    ) AS e
    WHERE s.route = @route
        AND s.lane = @lane
        AND e.state IN ('SO', 'CO', 'DI', 'ER')
        AND RIGHT(CONVERT(nchar(36), e.conversation_group_id), 12) = RIGHT(CONVERT(nchar(36), @slot), 12);
GO
-- Locks a slot's group in the open transaction, as its senders do: with a dialog that is rolled back.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[lock_slot]
    @slot uniqueidentifier, @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256)
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @handle uniqueidentifier;
    EXEC [ssbroker_internal].[lock_pump] 'Shared';

    SAVE TRANSACTION before_locking;
    BEGIN TRY
        BEGIN DIALOG @handle FROM SERVICE @from TO SERVICE @to ON CONTRACT @contract
            WITH RELATED_CONVERSATION_GROUP = @slot, ENCRYPTION = OFF;
    END TRY
    BEGIN CATCH
        -- 8414 and 9610: the group belongs to another destination. A SEND then locks the slot's second group.
        IF ERROR_NUMBER() NOT IN (8414, 9610) OR XACT_STATE() <> 1 THROW;
    END CATCH;
    ROLLBACK TRANSACTION before_locking;
END;
GO
-- Hands a slot without a working dialog to the pump. The open transaction has locked the slot.
--
-- Its sender may be gone, so this also ends the dialogs that could otherwise reorder the slot. The messages that are
-- pending on one move to the front of the log, or become unsent. One whose target has vanished would take more of them.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[take_over_slot]
    @slot uniqueidentifier, @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128)
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @route binary(32) = [ssbroker_internal].[route_of_slot](@from, @to, @contract, @instance),
        @lane int = [ssbroker_internal].[lane_of_slot](@slot),
        @handle uniqueidentifier, @conversation uniqueidentifier, @is_ended bit;

    -- Only the pump gives a slot back, so the row needs no lock here.
    IF NOT EXISTS (
        SELECT 1
        FROM [ssbroker_internal].[handed_slots] WITH (NOLOCK, FORCESEEK)
        WHERE slot = @slot AND route = @route)
        INSERT INTO [ssbroker_internal].[handed_slots] WITH (ROWLOCK) (slot, route, lane)
        VALUES (@slot, @route, @lane);

    DECLARE finished CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT conversation_handle, conversation_id
        FROM [ssbroker_internal].[dialogs_of_slot](@slot, @route, @lane)
        WHERE 1 = CASE
            WHEN state IN ('DI', 'ER') THEN [ssbroker_internal].[has_pending](conversation_handle)
            WHEN state = 'CO' THEN [ssbroker_internal].[is_abandoned](conversation_handle, conversation_id)
            END;
    OPEN finished;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM finished INTO @handle, @conversation;
        IF @@FETCH_STATUS <> 0 BREAK;

        -- The steps that end the pump's own dialogs read the destination from this table.
        INSERT INTO [ssbroker_internal].[dialogs] WITH (ROWLOCK) (route, lane, conversation_handle, conversation_id,
            from_service_name, to_service_name, contract_name, broker_instance, is_retired, sent, used)
        VALUES (@route, @lane, @handle, @conversation, @from, @to, @contract, @instance, 1, 0, SYSUTCDATETIME());
        EXEC [ssbroker_internal].[count_lost] @handle;
        EXEC [ssbroker_internal].[learn_from_dialog] @handle, @conversation;
        EXEC [ssbroker_internal].[end_initiator] @handle, @is_ended OUTPUT;
        DELETE d
        FROM [ssbroker_internal].[dialogs] AS d WITH (ROWLOCK, FORCESEEK)
        WHERE conversation_handle = @handle;
    END;
END;
GO
-- Decides how a slot's due messages travel: 'dialog' for @handle, 'log', or 'wait'. The open transaction has locked the
-- slot.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[plan_slot]
    @slot uniqueidentifier, @route binary(32), @lane int, @to nvarchar(256), @rule varchar(30),
    @plan varchar(10) OUTPUT, @handle uniqueidentifier OUTPUT
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @conversation uniqueidentifier, @state char(2), @target uniqueidentifier, @target_state char(2);
    SELECT @plan = 'log', @handle = NULL;

    -- The library prefers the same dialog.
    SELECT TOP (1) @handle = conversation_handle, @conversation = conversation_id, @state = state
    FROM [ssbroker_internal].[dialogs_of_slot](@slot, @route, @lane)
    WHERE state IN ('SO', 'CO')
    ORDER BY is_in_first_group DESC, lifetime DESC, conversation_handle;
    IF @handle IS NULL RETURN;

    -- The dialog was begun for these messages, but their target has stopped being shared since then.
    IF @state = 'SO' AND @rule NOT LIKE 'shared%'
    BEGIN
        END CONVERSATION @handle;
        RETURN;
    END;

    IF @state = 'CO'
    BEGIN
        SET @target = [ssbroker_internal].[target_of](@handle, @conversation);
        SELECT @target_state = state
        FROM sys.conversation_endpoints WITH (NOLOCK)
        WHERE conversation_handle = @target;
    END;

    SET @plan = CASE
        -- A clean-up would delete a message that is pending on the dialog, and no sender would know of it.
        WHEN [ssbroker_internal].[is_disabled](@to) = 1 THEN 'wait'
        WHEN @state = 'SO' OR @target_state = 'CO' THEN 'dialog'
        -- The first message has yet to arrive, or our side is about to fail.
        WHEN @target_state = 'ER' OR [ssbroker_internal].[has_pending](@handle) = 1 THEN 'wait'
        -- The target has ended its side, which has left no backlog.
        ELSE 'log'
        END;
END;
GO
-- Sends the first @count messages of a slot that are due at @now, in one transaction. @stored is the slot's id without
-- its owner. @outcome is:
--
--   sent      They were sent, or became unsent because the target would reject them.
--   waits     Nothing was sent, because the slot is locked or its dialog cannot be used yet.
--   unusable  Nothing was sent, because the pump can never send them for this slot.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[release_slot]
    @stored uniqueidentifier, @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128),
    @now datetime2(3), @count int, @outcome varchar(10) OUTPUT
AS
BEGIN
    SET NOCOUNT ON;
    -- That is as long as several commits take.
    SET LOCK_TIMEOUT 100;
    DECLARE @owner nchar(8) = (
        SELECT LEFT(CONVERT(nchar(36), service_broker_guid), 8)
        FROM sys.databases WITH (NOLOCK)
        WHERE database_id = DB_ID());
    DECLARE @slot uniqueidentifier = STUFF(CONVERT(nchar(36), @stored), 25, 8, @owner),
        @route binary(32) = [ssbroker_internal].[route_of_slot](@from, @to, @contract, @instance),
        @lane int = [ssbroker_internal].[lane_of_slot](@stored),
        @rule varchar(30) = [ssbroker_internal].[destination_rule](@to, @instance);
    DECLARE @plan varchar(10), @handle uniqueidentifier, @first bigint, @type nvarchar(256), @body varbinary(max),
        @harmless_type nvarchar(256) = N'', @queue nvarchar(600), @problem nvarchar(2048);
    DECLARE @oldest TABLE (id bigint NOT NULL PRIMARY KEY);
    DECLARE @taken TABLE (due datetime2(3), id bigint, type nvarchar(256), body varbinary(max));
    -- 16-send.sql creates it later. A call by name would draw message 2007.
    DECLARE @check_message sysname = N'ssbroker_internal.check_message';

    SET @outcome = 'unusable';
    IF [ssbroker_internal].[is_local](@to, @instance) = 0 OR @rule LIKE 'separate by%' RETURN;
    IF 1 IN ([ssbroker_internal].[is_reserved](@from), [ssbroker_internal].[is_reserved](@to)) RETURN;

    BEGIN TRY
        BEGIN TRANSACTION;
        EXEC [ssbroker_internal].[lock_slot] @slot, @from, @to, @contract;
        EXEC [ssbroker_internal].[plan_slot] @slot, @route, @lane, @to, @rule, @plan OUTPUT, @handle OUTPUT;

        -- `run_delayed` deletes rows only while it has locked their slot, so none that is skipped here comes first.
        IF @plan <> 'wait'
            INSERT INTO @oldest
            SELECT TOP (@count) id
            FROM [ssbroker].[delayed_messages] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
            WHERE slot = @stored
                AND due <= @now
                AND from_service_name = @from COLLATE Latin1_General_BIN2
                AND to_service_name = @to COLLATE Latin1_General_BIN2
                AND ISNULL(contract_name, N'DEFAULT') = @contract COLLATE Latin1_General_BIN2
                AND ISNULL(UPPER(broker_instance COLLATE Latin1_General_BIN2), N'') = ISNULL(@instance, N'')
            ORDER BY due, id;

        DELETE m
        OUTPUT deleted.due, deleted.id, deleted.message_type_name, deleted.message_body INTO @taken
        FROM @oldest AS o
        JOIN [ssbroker].[delayed_messages] AS m WITH (ROWLOCK, FORCESEEK) ON m.id = o.id
        WHERE m.due <= @now;

        IF @@ROWCOUNT = 0 SET @plan = 'wait';
        ELSE IF @plan = 'log'
        BEGIN
            EXEC [ssbroker_internal].[take_over_slot] @slot, @from, @to, @contract, @instance;
            EXEC [ssbroker_internal].[take_numbers] @count, @first OUTPUT;
            INSERT INTO [ssbroker_internal].[outgoing] WITH (ROWLOCK) (number, route, lane, from_service_name,
                to_service_name, contract_name, broker_instance, message_type_name, message_body)
            SELECT @first + ROW_NUMBER() OVER (ORDER BY due, id) - 1, @route, @lane, @from,
                @to, @contract, @instance, type, body
            FROM @taken;
        END
        ELSE
        BEGIN
            DECLARE messages CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
                SELECT type, ISNULL(body, 0x)
                FROM @taken
                ORDER BY due, id;
            OPEN messages;
            WHILE 1 = 1
            BEGIN
                FETCH NEXT FROM messages INTO @type, @body;
                IF @@FETCH_STATUS <> 0 BREAK;

                -- No message may fail the sender's dialog. A type without a validation needs only one check.
                IF @type <> @harmless_type COLLATE Latin1_General_BIN2
                BEGIN
                    EXEC @check_message @from, @to, @queue OUTPUT, 0, NULL, @body, @contract, @type, NULL,
                        @problem OUTPUT, @instance = @instance;
                    SET @harmless_type = ISNULL((
                        SELECT name
                        FROM sys.service_message_types
                        WHERE name = @type AND LEFT(validation, 1) = 'N' AND @problem IS NULL), N'');
                END;

                IF @problem IS NULL EXEC [ssbroker_internal].[send_message] @handle, @type, @body;
                ELSE
                    INSERT INTO [ssbroker].[unsent] (noted, from_service_name, to_service_name, contract_name,
                        broker_instance, message_type_name, reason, message_body)
                    VALUES (SYSUTCDATETIME(), @from, @to, @contract, @instance, @type, @problem, @body);
            END;

            UPDATE s
            SET unconfirmed_slot = @slot
            FROM [ssbroker_internal].[slot_dialogs] AS s WITH (ROWLOCK, FORCESEEK)
            WHERE route = @route AND lane = @lane AND conversation_handle = @handle;
        END;
        COMMIT;
        SET @outcome = IIF(@plan = 'wait', 'waits', 'sent');
    END TRY
    BEGIN CATCH
        IF XACT_STATE() <> 0 ROLLBACK;
        -- 601: rows have moved during a scan. 1205: a deadlock. 1222: a lock timeout. 8426 and 8429: the dialog has
        -- just ended. 51222: the pump is paused.
        IF ERROR_NUMBER() IN (601, 1205, 1222, 8426, 8429, 51222) SET @outcome = 'waits';
        -- 208: the sending service or the contract is missing, for which the log makes the messages unsent.
        ELSE IF ERROR_NUMBER() <> 208 EXEC [ssbroker_internal].[store_error] N'release_slot', @to;
    END CATCH;
END;
GO
-- Releases about 1,000 messages of slots that are due at @now. @has_more says that more may be ready. The messages that
-- cannot use their slot lose it, so that release_due treats them like those without one.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[release_slots] @now datetime2(3), @has_more bit OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @stored uniqueidentifier, @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256),
        @instance nvarchar(128), @count int, @released int = 0, @outcome varchar(10);
    DECLARE @page TABLE (
        id bigint NOT NULL,
        slot uniqueidentifier NOT NULL,
        from_service nvarchar(256) COLLATE Latin1_General_BIN2 NOT NULL,
        to_service nvarchar(256) COLLATE Latin1_General_BIN2 NOT NULL,
        contract nvarchar(256) COLLATE Latin1_General_BIN2 NOT NULL,
        instance nvarchar(128) COLLATE Latin1_General_BIN2 NULL
    );
    DECLARE @waiting TABLE (slot uniqueidentifier NOT NULL);

    -- The messages of a waiting slot can fill a page, so the next page is read without them.
    SET @has_more = 1;
    WHILE @has_more = 1 AND @released < 1000
    BEGIN
        DELETE FROM @page;
        INSERT INTO @page
        SELECT TOP (1000) id, slot, from_service_name, to_service_name, ISNULL(contract_name, N'DEFAULT'),
            UPPER(broker_instance COLLATE Latin1_General_BIN2)
        FROM [ssbroker].[delayed_messages] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
        WHERE due <= @now AND slot IS NOT NULL AND slot NOT IN (SELECT slot FROM @waiting)
        ORDER BY due, id;
        SET @count = @@ROWCOUNT;
        SET @has_more = IIF(@count = 1000, 1, 0);
        IF @count = 0 RETURN;

        DECLARE slots CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
            SELECT slot, from_service, to_service, contract, instance, COUNT(*)
            FROM @page
            GROUP BY slot, from_service, to_service, contract, instance
            ORDER BY MIN(id);
        OPEN slots;
        WHILE 1 = 1
        BEGIN
            FETCH NEXT FROM slots INTO @stored, @from, @to, @contract, @instance, @count;
            IF @@FETCH_STATUS <> 0 BREAK;

            EXEC [ssbroker_internal].[release_slot]
                @stored, @from, @to, @contract, @instance, @now, @count, @outcome OUTPUT;
            IF @outcome = 'unusable'
                UPDATE m
                SET slot = NULL
                FROM @page AS p
                JOIN [ssbroker].[delayed_messages] AS m WITH (ROWLOCK, FORCESEEK) ON m.id = p.id
                WHERE p.slot = @stored AND p.from_service = @from AND p.to_service = @to;

            IF @outcome = 'waits' INSERT INTO @waiting VALUES (@stored);
            ELSE SET @released += @count;
        END;
        DEALLOCATE slots;
    END;
END;
GO
-- Follows each dialog on which the pump has sent for a slot, until nothing is pending on it. If it fails first, as for
-- a missing SEND permission, the pump takes the slot over.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[confirm_slots] AS
BEGIN
    SET NOCOUNT ON;
    SET LOCK_TIMEOUT 0;
    IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[slot_dialogs] WITH (NOLOCK) WHERE unconfirmed_slot IS NOT NULL)
        RETURN;

    DECLARE @slot uniqueidentifier, @route binary(32), @lane int, @handle uniqueidentifier, @from nvarchar(256),
        @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128);
    DECLARE unconfirmed CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT unconfirmed_slot, route, lane, conversation_handle
        FROM [ssbroker_internal].[slot_dialogs] WITH (NOLOCK)
        WHERE unconfirmed_slot IS NOT NULL;
    OPEN unconfirmed;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM unconfirmed INTO @slot, @route, @lane, @handle;
        IF @@FETCH_STATUS <> 0 BREAK;

        BEGIN TRY
            IF [ssbroker_internal].[has_pending](@handle) = 0
            BEGIN
                UPDATE s
                SET unconfirmed_slot = NULL
                FROM [ssbroker_internal].[slot_dialogs] AS s WITH (ROWLOCK, FORCESEEK)
                WHERE route = @route AND lane = @lane AND conversation_handle = @handle;
                CONTINUE;
            END;

            SELECT @from = s.name, @to = e.far_service, @contract = c.name, @instance = UPPER(e.far_broker_instance)
            FROM sys.conversation_endpoints AS e WITH (NOLOCK)
            JOIN sys.services AS s WITH (NOLOCK) ON s.service_id = e.service_id
            JOIN sys.service_contracts AS c WITH (NOLOCK) ON c.service_contract_id = e.service_contract_id
            WHERE e.conversation_handle = @handle AND e.state IN ('DI', 'ER');
            IF @@ROWCOUNT = 0 CONTINUE;

            -- The endpoint shows the id of a broker instance however the sender has named it.
            IF @route <> [ssbroker_internal].[route_of_slot](@from, @to, @contract, @instance)
                SET @instance = IIF(
                    @route = [ssbroker_internal].[route_of_slot](@from, @to, @contract, NULL),
                    NULL, N'CURRENT DATABASE');

            BEGIN TRANSACTION;
            EXEC [ssbroker_internal].[lock_slot] @slot, @from, @to, @contract;
            EXEC [ssbroker_internal].[take_over_slot] @slot, @from, @to, @contract, @instance;
            COMMIT;
        END TRY
        BEGIN CATCH
            IF XACT_STATE() <> 0 ROLLBACK;
            EXEC [ssbroker_internal].[store_error] N'confirm_slots', @to;
        END CATCH;
    END;
END;
GO
