-- Fragment of send_batch.sql: sends its only message, which has the type @type and the body @b0.
BEGIN TRY
    SET @position = 0;
    SEND ON CONVERSATION @handle MESSAGE TYPE @type (@b0);
END TRY
BEGIN CATCH
    SELECT @position AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message,
        XACT_STATE() AS transaction_state;
END CATCH;
