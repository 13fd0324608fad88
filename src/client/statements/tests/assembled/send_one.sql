SET LOCK_TIMEOUT 20;
BEGIN TRY
    BEGIN TRANSACTION;
    SEND ON CONVERSATION @handle MESSAGE TYPE @type (@body);
END TRY
BEGIN CATCH
    SELECT 0 AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message;
    IF XACT_STATE() <> 1
    BEGIN
        IF @@TRANCOUNT > 0
            ROLLBACK TRANSACTION;
        SELECT 1 AS rolled_back, @handle AS conversation_handle;
        RETURN;
    END;
END CATCH;
COMMIT TRANSACTION;
SELECT 0 AS rolled_back, @handle AS conversation_handle;
-- parameter @handle uniqueidentifier
-- parameter @type nvarchar(128)
-- parameter @body varbinary(max)
