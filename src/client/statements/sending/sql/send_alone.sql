-- The most frequent send: one message with a body, on a dialog that exists, in a transaction of its own.
-- It returns the rows of send_batch.sql, without the column transaction_state.
--
-- @handle, @type, @body: the conversation and the message.
-- $(lock_timeout): SET LOCK_TIMEOUT with 20 or 100 ms, or nothing.
$(lock_timeout)
BEGIN TRY
    BEGIN TRANSACTION;
    SEND ON CONVERSATION @handle MESSAGE TYPE @type (@body);
END TRY
BEGIN CATCH
    SELECT 0 AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message;
    IF XACT_STATE() <> 1
    BEGIN
        IF @@TRANCOUNT > 0
            ROLLBACK TRANSACTION;
        SELECT 1 AS rolled_back, @handle AS conversation_handle;
        RETURN;
    END;
END CATCH;
COMMIT TRANSACTION;
SELECT 0 AS rolled_back, @handle AS conversation_handle;
