-- Runs before a handler's error ends the conversation @handle. Returns a row if the rejected message needs a dead letter,
-- and this login can store one.
SET NOCOUNT ON;
DECLARE @keeps bit = 0, @conversation uniqueidentifier, @far_broker nvarchar(128), @far_procedure nvarchar(300);
SELECT @conversation = conversation_id, @far_broker = UPPER(far_broker_instance)
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_handle = @handle AND state IN ('SO', 'SI', 'CO');

-- The procedure is missing before schema version 7.
IF HAS_PERMS_BY_NAME(N'ssbroker_internal.keeps_rejected', N'OBJECT', N'EXECUTE') = 1
    EXEC [ssbroker_internal].[keeps_rejected] @handle, @keeps OUTPUT;
-- The error reaches no sender if the conversation has failed or either side has ended it, as for a requeued dead letter.
ELSE IF @conversation IS NULL
    SET @keeps = 1;
ELSE
BEGIN
    -- read_separate.sql
    $(read_separate)
END;

-- The pump of another database is checked as in check_shared.sql, without calling any of its procedures.
$(find_far_database)
IF @far_procedure IS NOT NULL
BEGIN TRY
    -- read_separate.sql, as a string literal
    EXEC @far_procedure $(read_far_separate), N'@conversation uniqueidentifier, @keeps bit OUTPUT', @conversation, @keeps OUTPUT;
END TRY
BEGIN CATCH
    IF XACT_STATE() <> 1
        THROW;
    SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
        ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
END CATCH;

IF @keeps = 1 AND HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'INSERT') = 1
    SELECT 1 AS keeps;
