-- Fragment: sets @outcome to 'shared' if many senders share the dialog @handle. Sets @may_be_shared if the dialog is
-- active and this login cannot tell.
SELECT @is_shared = 0, @may_be_shared = 0, @conversation = NULL, @initiator = NULL, @initiator_group = NULL,
    @own_state = NULL, @far_broker = NULL, @far_procedure = NULL, @is_known = 0, @is_found = 0;
SELECT @conversation = conversation_id, @own_state = state, @far_broker = UPPER(far_broker_instance),
    @initiator = CASE WHEN is_initiator = 1 THEN conversation_handle END,
    @initiator_group = CASE WHEN is_initiator = 1 THEN conversation_group_id END
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_handle = @handle;

-- A plain end may go ahead once the dialog is over, because nothing can be sent on it then. So its condition is
-- ISNULL(@own_state, 'CO') NOT IN ('DI', 'ER'). An end with an error would still take other senders' unread messages.
IF $(needs_check)
BEGIN
    -- This procedure of sql/07-sending.sql has the same rule, for a login that cannot see the initiator or the pump's
    -- table.
    IF @asks_procedure = 1
        EXEC @is_found = [ssbroker].[is_shared_dialog] @handle, @is_shared OUTPUT;

    IF @is_found = 1
        SET @is_known = 1;
    -- The initiator is not in this database if the target names another broker.
    ELSE IF @is_shared = 0 AND @conversation IS NOT NULL
        AND 0 = CASE WHEN @initiator IS NULL AND LEN(@far_broker) = 36 AND LEFT(@far_broker, 8) <> @owner
            THEN 1 ELSE 0 END
    BEGIN
        -- read_initiator.sql
        $(read_initiator)
    END;

    -- The procedure and db_owner see every initiator of this database. If they find none, it has been cleaned up.
    IF LEFT(@far_broker, 8) = @owner AND ((@asks_procedure = 1 AND @is_found = 0) OR IS_MEMBER(N'db_owner') = 1)
        SET @is_known = 1;

    -- An initiator in another database of the instance is read there if the login can. No procedure of that database
    -- is called, because its owner could run any code as this login.
    IF @is_shared = 0 AND @is_found <> 1 AND @initiator IS NULL AND LEFT(@far_broker, 8) <> @owner
    BEGIN
        -- find_far_database.sql
        $(find_far_database)
        IF @far_procedure IS NOT NULL
        BEGIN TRY
            -- declare_initiator.sql and read_initiator.sql, as a string literal
            EXEC @far_procedure $(read_far_initiator),
                N'@conversation uniqueidentifier, @is_shared bit OUTPUT, @is_known bit OUTPUT',
                @conversation, @is_shared OUTPUT, @is_known OUTPUT;
        END TRY
        BEGIN CATCH
            IF XACT_STATE() <> 1
                THROW;
            SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
                ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
        END CATCH;
    END;

    IF @is_shared = 1
        SET @outcome = 'shared';
    ELSE IF @is_known = 0 AND ISNULL(@own_state, 'CO') NOT IN ('DI', 'ER')
        SET @may_be_shared = 1;
END;
