-- Returns one row about the messages from @from to @to on @contract: pending, NULL if this login cannot know it; the
-- server's reason; unsent, how many have moved to ssbroker.unsent after the id @after; and last_unsent. A further column,
-- is_by_dialog, is 1 if pending covers only the dialogs that the catalog shows to this login.
--
-- Pending messages from before the time @since do not count, unless it is NULL or the login has to count dialog by dialog.
SET NOCOUNT ON;
DECLARE @total bigint = 0, @reason nvarchar(4000), @handle uniqueidentifier, @pending bigint, @is_by_dialog bit = 0;
IF HAS_PERMS_BY_NAME(N'ssbroker_internal.count_undelivered', N'OBJECT', N'EXECUTE') = 1
BEGIN
    EXEC [ssbroker_internal].[count_undelivered] @from, @to, @contract, @after, @since;
    RETURN;
END;

IF IS_MEMBER(N'db_owner') = 1
    SELECT @total = COUNT_BIG(*), @reason = MAX(transmission_status)
    FROM sys.transmission_queue WITH (NOLOCK)
    WHERE from_service_name = @from AND to_service_name = @to AND service_contract_name = @contract
        AND is_conversation_error = 0 AND is_end_of_dialog = 0 AND (@since IS NULL OR enqueue_time >= @since);
-- @counts_dialogs is 0 if the caller does not need the number.
ELSE IF @counts_dialogs = 0
    SET @total = NULL;
ELSE
BEGIN
    SET @is_by_dialog = 1;

    -- The target's endpoint shows how many messages have arrived. A separate dialog has only one, and
    -- @includes_shared adds the other dialogs.
    DECLARE unconfirmed CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT i.conversation_handle
        FROM sys.conversation_endpoints AS i WITH (NOLOCK)
        WHERE i.is_initiator = 1 AND i.far_service = @to AND i.state IN ('CO', 'ER')
            AND (i.send_sequence = 1 OR (i.send_sequence > 1 AND @includes_shared = 1))
            AND NOT EXISTS (
                SELECT 1 FROM sys.conversation_endpoints AS t WITH (NOLOCK)
                WHERE t.conversation_id = i.conversation_id AND t.is_initiator = 0
                    AND (@includes_shared = 0 OR t.receive_sequence >= i.send_sequence)
            );
    OPEN unconfirmed;
    FETCH NEXT FROM unconfirmed INTO @handle;
    WHILE @@FETCH_STATUS = 0 AND @total IS NOT NULL
    BEGIN
        -- guard/sql/count_pending.sql
        $(count_pending)
        SET @total += @pending;
        FETCH NEXT FROM unconfirmed INTO @handle;
    END;
END;

-- Without the pump, the reader of the sender's queue moves them.
DECLARE @unsent bigint = 0, @last bigint = @after;
IF HAS_PERMS_BY_NAME(N'ssbroker.unsent', N'OBJECT', N'SELECT') = 1
    SELECT @unsent = COUNT_BIG(*), @last = ISNULL(MAX(id), @after)
    FROM [ssbroker].[unsent] WITH (NOLOCK)
    WHERE id > @after AND from_service_name = @from AND to_service_name = @to AND contract_name = @contract;
SELECT @total AS pending, @reason AS reason, @unsent AS unsent, @last AS last_unsent, @is_by_dialog AS is_by_dialog;
