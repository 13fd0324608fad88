-- Ends the conversation of a job through the guard. If that fails, the job is committed all the same and a periodic
-- check tries again, unless the handler has asked to end a shared dialog with an error.
BEGIN TRY
    $(call_guard)
END TRY
BEGIN CATCH
    IF XACT_STATE() <> 1 OR ERROR_NUMBER() = $(dialog_is_shared)
        THROW;
    SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
        ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
END CATCH;
