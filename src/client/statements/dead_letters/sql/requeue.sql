-- Hands a dead letter back to the consumer of its queue.
--
-- $(row): id = @id. The console adds that the row has not been requeued already.
-- $(then): nothing, or a statement that reads the @@ROWCOUNT of the change.

-- OBJECT_ID is also NULL for a table on which this login has no permission. A running consumer that uses the retry table
-- would not find a marked row, so such a login must get an error. Error 208 proves that the table is missing.
IF OBJECT_ID(N'ssbroker.retries', N'U') IS NULL AND IS_MEMBER(N'db_owner') = 0
BEGIN
    BEGIN TRY
        EXEC (N'INSERT INTO [ssbroker].[retries] (attempts) SELECT 0 WHERE 1 = 0;');
    END TRY
    BEGIN CATCH
        IF ERROR_NUMBER() <> 208 THROW;
    END CATCH;
END;

-- Without the retry table, the row stays and is marked. Its column parked then holds the time at which it is due.
IF OBJECT_ID(N'ssbroker.retries', N'U') IS NULL
BEGIN
    UPDATE [ssbroker].[dead_letters]
    SET cause = N'requeued', parked = SYSUTCDATETIME()
    WHERE $(row);
    $(then)
END
ELSE
BEGIN
    -- The retry is due immediately, with its attempts reset.
    DELETE FROM [ssbroker].[dead_letters]
    OUTPUT deleted.queue_name, SYSUTCDATETIME(), 0, 0, deleted.reason, deleted.conversation_group_id,
        deleted.conversation_handle, deleted.message_sequence_number, deleted.service_name,
        deleted.service_contract_name, deleted.message_type_name, N'N', 5, deleted.message_body
    INTO [ssbroker].[retries] (
        queue_name, due, attempts, retries, last_reason, conversation_group_id,
        conversation_handle, message_sequence_number, service_name,
        service_contract_name, message_type_name, validation, priority, message_body
    )
    WHERE $(row);
    $(then)
END;
