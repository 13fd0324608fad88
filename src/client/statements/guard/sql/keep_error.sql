-- Fragment: stores the Error message @error_body of the conversation @handle, if the database has the procedure for it.
-- A failure only sets @store_failure, unless it has ended the transaction.
--
-- $(is_deleted): 1 if our own END CONVERSATION WITH ERROR deletes the message, and otherwise 0.
-- $(stays_open): 1 if the transaction does not end the conversation, and otherwise 0.
BEGIN TRY
    IF HAS_PERMS_BY_NAME(N'ssbroker_internal.keep_error', N'OBJECT', N'EXECUTE') = 1
        EXEC [ssbroker_internal].[keep_error] @handle, @error_body, $(is_deleted), $(stays_open);
END TRY
BEGIN CATCH
    IF XACT_STATE() <> 1
        THROW;
    SET @store_failure = ERROR_MESSAGE();
    SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
        ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
END CATCH;
