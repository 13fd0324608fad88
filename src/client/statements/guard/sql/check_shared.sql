-- Fragment: sets @outcome to 'shared' if many senders share the dialog @handle. Every lookup is a seek.
-- Sets @may_be_shared if the dialog is active and this login cannot tell.
SELECT @is_shared = 0, @conversation = NULL, @initiator = NULL, @own_state = NULL, @far_broker = NULL,
    @far_procedure = NULL, @is_known = 0;
SELECT @conversation = conversation_id, @own_state = state, @far_broker = UPPER(far_broker_instance)
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_handle = @handle;
-- read_initiator.sql
$(read_initiator)

-- This procedure of sql/07-sending.sql has the same rule, for a login that cannot see the initiator or the pump's table.
IF @is_shared = 0 AND @asks_procedure = 1
    EXEC [ssbroker].[is_shared_dialog] @handle, @is_shared OUTPUT;

-- The procedure and db_owner see every initiator of this database. If they find none, it has been cleaned up.
IF LEFT(@far_broker, 8) = @owner AND (@asks_procedure = 1 OR IS_MEMBER(N'db_owner') = 1)
    SET @is_known = 1;

-- An initiator in another database of the instance is read there if the login can. No procedure of that database is
-- called, because its owner could run any code as this login.
IF @is_shared = 0 AND @initiator IS NULL AND @far_broker IS NOT NULL
BEGIN
    SELECT @far_procedure = QUOTENAME(name) + N'.sys.sp_executesql'
    FROM sys.databases WITH (NOLOCK)
    WHERE CONVERT(nchar(36), service_broker_guid) = @far_broker AND database_id <> DB_ID() AND HAS_DBACCESS(name) = 1;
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
    END CATCH;
END;

SET @may_be_shared = CASE WHEN @is_shared = 0 AND @is_known = 0 AND ISNULL(@own_state, 'CO') NOT IN ('DI', 'ER')
    THEN 1 ELSE 0 END;

-- A plain end may go ahead once the dialog is over, because nothing can be sent on it then. So it adds the condition
-- AND ISNULL(@own_state, 'CO') NOT IN ('DI', 'ER'). An end with an error would still take other senders' unread messages.
IF @is_shared = 1 $(and_is_active)
    SET @outcome = 'shared';
