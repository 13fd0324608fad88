-- Fragment of send_batch.sql: locks the dialog before the first message, or fails the whole request with error 1222.
-- Otherwise the first messages could time out and later ones succeed.
--
-- $(roll_back): IF @@TRANCOUNT > 0 ROLLBACK TRANSACTION if the request began the transaction, or nothing.
BEGIN TRY
    -- slots/sql/lock_group.sql
    $(lock_group)
END TRY
BEGIN CATCH
    $(roll_back)
    THROW;
END CATCH;
SET LOCK_TIMEOUT -1;
