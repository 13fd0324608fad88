-- Locks the conversation group of the dialog @handle in the open transaction, and changes nothing.
SAVE TRANSACTION ssb_before_lock;
BEGIN TRY
    BEGIN CONVERSATION TIMER (@handle) TIMEOUT = 1;
END TRY
BEGIN CATCH
    -- Errors other than a lock timeout are left to the statements that follow.
    IF ERROR_NUMBER() = 1222 OR XACT_STATE() <> 1
        THROW;
    -- 8426 and 8429: the dialog is over.
    IF ERROR_NUMBER() NOT IN (8426, 8429)
        SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
            ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
END CATCH;
-- This removes the timer. The lock outlives the rollback (specification section 2.10).
$(roll_back_to_savepoint)
