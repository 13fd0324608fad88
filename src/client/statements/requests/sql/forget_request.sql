-- Deletes the request @handle and its stored messages, all or nothing. Returns one row: forgotten, 1 or 0.
--
-- $(unless_answered): nothing, or after a timeout the condition that keeps a request whose reply has just been stored:
--     AND is_ended = 0 AND (message_sequence_number IS NULL OR message_sequence_number <= @seen)
SET NOCOUNT ON;
DECLARE @forgotten int;
BEGIN TRY
    BEGIN TRANSACTION;
    DELETE FROM [ssbroker].[waiters] WHERE conversation_handle = @handle $(unless_answered);
    SET @forgotten = @@ROWCOUNT;
    IF @forgotten > 0
        DELETE FROM [ssbroker].[waiter_messages] WHERE conversation_handle = @handle;
    COMMIT TRANSACTION;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    THROW;
END CATCH;
SELECT @forgotten AS forgotten;
