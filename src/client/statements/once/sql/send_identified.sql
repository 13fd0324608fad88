-- Fragment of send_once.sql: sends message number $(n), counted from 0, if there is one.
--
-- @i0, @t0, @b0, and so on: the identifier, the type and the body of each message. A NULL body means no body.
SET @position = $(n);
SET @noted = 0;
IF @position < @count
BEGIN TRY
    -- The INSERT comes first. If two sessions send the same identifier, the second waits and then finds the row.
    INSERT INTO [ssbroker].[sent_messages] (message_id, conversation_handle, sent)
    VALUES (@i$(n), @handle, SYSUTCDATETIME());
    SET @noted = 1;
    -- SEND must follow a semicolon, which is why a SET precedes it in each block.
    IF @b$(n) IS NULL
    BEGIN
        SET @position = $(n);
        SEND ON CONVERSATION @handle MESSAGE TYPE @t$(n);
    END
    ELSE
    BEGIN
        SET @position = $(n);
        SEND ON CONVERSATION @handle MESSAGE TYPE @t$(n) (@b$(n));
    END;
END TRY
BEGIN CATCH
    SELECT @number = ERROR_NUMBER(), @words = ERROR_MESSAGE();
    -- 2601 and 2627: a duplicate key, so the message was sent before.
    IF @noted = 0 AND @number IN (2601, 2627)
        SELECT @position AS position, 0 AS error_number, NULL AS error_message;
    ELSE
        SELECT @position AS position, @number AS error_number, @words AS error_message;
    -- The SEND has failed, so the identifier may be used again.
    IF @noted = 1 AND XACT_STATE() = 1
        DELETE FROM [ssbroker].[sent_messages] WHERE message_id = @i$(n);
END CATCH;
