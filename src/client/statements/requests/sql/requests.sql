-- Begins a dialog for each of up to 500 messages and sends it, all or nothing. Returns one row: conversation_handles,
-- with 16 bytes for each message.
--
-- $(variables), $(read_run), $(send_next): the files in packed/sql that read the @count messages from the parameters.
SET NOCOUNT ON;
$(variables)
DECLARE @handles varbinary(8000) = 0x;
BEGIN TRY
    BEGIN TRANSACTION;
    WHILE @position < @count
    BEGIN
        $(read_run)
        -- BEGIN DIALOG, which replaces the @handle of the run
        $(begin_dialog)
        $(send_next)
        SET @handles += CAST(@handle AS binary(16));
    END;
    COMMIT TRANSACTION;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    THROW;
END CATCH;
SELECT @handles AS conversation_handles;
