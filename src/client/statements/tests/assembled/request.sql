SET NOCOUNT ON;
DECLARE @handle uniqueidentifier;
BEGIN TRY
    BEGIN TRANSACTION;
    BEGIN DIALOG CONVERSATION @handle FROM SERVICE [//shop/web] TO SERVICE @to WITH ENCRYPTION = OFF;
    SEND ON CONVERSATION @handle MESSAGE TYPE @type (@body);
    COMMIT TRANSACTION;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    THROW;
END CATCH;
SELECT @handle AS conversation_handle;
-- parameter @to nvarchar(256)
-- parameter @type nvarchar(128)
-- parameter @body varbinary(max)
