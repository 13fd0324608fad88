-- Fragment: checks which of the @count dialogs in @handles are shared, with one search of the endpoints for all of them.
-- @checked gets a row only for a dialog whose initiator was found. check_shared.sql has to decide about the others.
--
-- $(own_endpoints): own_endpoints.sql
-- $(slot_pattern): the pattern of the group ids of this database's slots.
DECLARE @checked TABLE (
    handle uniqueidentifier NOT NULL PRIMARY KEY,
    initiator uniqueidentifier NULL,
    is_shared int NOT NULL
);
DECLARE @are_initiators bit;

-- The dialogs of a batch are usually alike, so the first one shows where to look.
SELECT @are_initiators = is_initiator, @far_broker = UPPER(far_broker_instance)
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_handle = CAST(SUBSTRING(@handles, 1, 16) AS uniqueidentifier);

-- The procedure of sql/16-send.sql has the same queries.
IF @asks_procedure = 1 AND HAS_PERMS_BY_NAME(N'ssbroker_internal.check_sharing', N'OBJECT', N'EXECUTE') = 1
    INSERT INTO @checked (handle, is_shared)
    EXEC [ssbroker_internal].[check_sharing] @handles, @count;
ELSE IF @reads_pump = 1 OR SCHEMA_ID(N'ssbroker_internal') IS NULL
BEGIN
    IF @are_initiators = 1
        INSERT INTO @checked (handle, initiator, is_shared)
        SELECT DISTINCT own.conversation_handle, own.conversation_handle,
            CASE WHEN CONVERT(nchar(36), own.conversation_group_id) LIKE $(slot_pattern) THEN 1 ELSE 0 END
        FROM $(own_endpoints)
        WHERE own.is_initiator = 1;
    ELSE IF LEFT(@far_broker, 8) = @owner
        -- The join has no hint, so that the server can choose between seeks and one scan.
        INSERT INTO @checked (handle, initiator, is_shared)
        SELECT DISTINCT own.conversation_handle, i.conversation_handle,
            CASE WHEN CONVERT(nchar(36), i.conversation_group_id) LIKE $(slot_pattern) THEN 1 ELSE 0 END
        FROM $(own_endpoints)
        JOIN sys.conversation_endpoints AS i WITH (NOLOCK) ON i.conversation_id = own.conversation_id
        WHERE i.is_initiator = 1;

    -- A scan without locks can miss a row, so this seeks each one.
    IF @reads_pump = 1
        UPDATE c SET is_shared = 1
        FROM @checked AS c
        JOIN [ssbroker_internal].[dialogs] AS d WITH (NOLOCK, FORCESEEK) ON d.conversation_handle = c.initiator;
END;

-- Initiators in another database of the instance are read there, as in check_shared.sql.
IF @are_initiators = 0 AND LEFT(@far_broker, 8) <> @owner
BEGIN
    -- find_far_database.sql
    $(find_far_database)
    IF @far_procedure IS NOT NULL
    BEGIN TRY
        DECLARE @conversations varbinary(max) = 0x, @far_target uniqueidentifier;
        DECLARE far_dialogs CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
            SELECT own.conversation_handle, own.conversation_id
            FROM $(own_endpoints)
            WHERE own.is_initiator = 0 AND own.far_broker = @far_broker;
        OPEN far_dialogs;
        WHILE 1 = 1
        BEGIN
            FETCH NEXT FROM far_dialogs INTO @far_target, @conversation;
            IF @@FETCH_STATUS <> 0
                BREAK;
            SET @conversations += CAST(@far_target AS binary(16)) + CAST(@conversation AS binary(16));
        END;
        DEALLOCATE far_dialogs;

        -- check_far_initiators.sql, as a string literal
        INSERT INTO @checked (handle, is_shared)
        EXEC @far_procedure $(check_far_initiators), N'@conversations varbinary(max)', @conversations;
    END TRY
    BEGIN CATCH
        IF XACT_STATE() <> 1
            THROW;
        SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
            ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
    END CATCH;
END;
