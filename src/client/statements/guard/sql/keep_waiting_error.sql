-- Fragment: stores the Error message of @handle if that waits as a job or a retry, because its consumer cannot store it
-- after the end. If this fails, that consumer still handles or logs the error. The procedure also records a pool's
-- dialog that has nothing pending.
--
-- $(may_have_failed): the condition @state = 'ER', or true if the request has not read the state.
-- $(known_code): the code of the Error message that the caller has, or NULL.
-- $(stays_open): 1 if the caller has none, so that pending messages do not take the error with them. Otherwise 0.
IF $(may_have_failed)
BEGIN
    BEGIN TRY
        IF HAS_PERMS_BY_NAME(N'ssbroker_internal.keep_error', N'OBJECT', N'EXECUTE') = 1
            EXEC [ssbroker_internal].[keep_error] @handle, NULL, 0, $(stays_open), $(known_code);
    END TRY
    BEGIN CATCH
        IF XACT_STATE() <> 1
            THROW;
        SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
            ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
    END CATCH;
END;
