-- Fragment of send_batch.sql: sends message number $(n), counted from 0, if there is one.
--
-- @t0, @b0, and so on: the type and the body of each message. A NULL body means no body.
SET @position = $(n);
IF @position < @count
BEGIN TRY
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
    SELECT @position AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message,
        XACT_STATE() AS transaction_state;
END CATCH;
