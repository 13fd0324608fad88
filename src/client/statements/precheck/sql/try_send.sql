-- Begins a dialog, sends an empty message of the type @type, and rolls both back. It fails with the same error as a real
-- send. Returns one row: is_visible, 0 if the catalog does not show the dialog to this login.
--
-- If @type is NULL, it only begins the dialog.
SET NOCOUNT ON;
DECLARE @handle uniqueidentifier;
BEGIN TRANSACTION;
BEGIN TRY
    -- BEGIN DIALOG
    $(begin_dialog)
    IF @type IS NOT NULL
        SEND ON CONVERSATION @handle MESSAGE TYPE @type;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    THROW;
END CATCH;
SELECT COUNT(*) AS is_visible FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle;
ROLLBACK TRANSACTION;
