-- Deletes up to @most requests whose deadline passed more than @seconds ago, with their stored messages.
SET NOCOUNT ON;
DECLARE @old TABLE (handle uniqueidentifier);
BEGIN TRY
    BEGIN TRANSACTION;
    DELETE TOP (@most) FROM [ssbroker].[waiters]
    OUTPUT deleted.conversation_handle INTO @old
    WHERE deadline < DATEADD(second, -@seconds, SYSUTCDATETIME());
    DELETE FROM [ssbroker].[waiter_messages] WHERE conversation_handle IN (SELECT handle FROM @old);
    COMMIT TRANSACTION;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    THROW;
END CATCH;
SELECT COUNT(*) AS forgotten FROM @old;
