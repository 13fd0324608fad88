-- Begins a dialog and sends its only message, all or nothing. Returns one row: conversation_handle.
--
-- @type: the message type.
-- $(body): (@body), or nothing for an empty body.
SET NOCOUNT ON;
DECLARE @handle uniqueidentifier;
BEGIN TRY
    BEGIN TRANSACTION;
    -- BEGIN DIALOG
    $(begin_dialog)
    SEND ON CONVERSATION @handle MESSAGE TYPE @type $(body);
    -- remember_request.sql or nothing
    $(remember)
    COMMIT TRANSACTION;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    THROW;
END CATCH;
SELECT @handle AS conversation_handle;
