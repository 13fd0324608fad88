-- Runs before an error ends the conversation @handle. Returns a row unless the caller of a request gets that error, because
-- any other sender has no copy of its message. The column may_store is 1 if this login can store a dead letter.
SET NOCOUNT ON;
DECLARE @keeps bit = 1, @knows_requests int = 0;
DECLARE @conversation uniqueidentifier, @far_broker nvarchar(128), @far_procedure nvarchar(300);

-- The error reaches no caller if the conversation has failed or either side has ended it, as for a requeued dead letter.
SELECT @conversation = conversation_id, @far_broker = UPPER(far_broker_instance)
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_handle = @handle
    AND is_initiator = 0
    AND state = 'CO';

-- The procedure sees every initiator of this database. Before schema version 12 it has another rule, and returns 0.
IF HAS_PERMS_BY_NAME(N'ssbroker_internal.keeps_rejected', N'OBJECT', N'EXECUTE') = 1
    EXEC @knows_requests = [ssbroker_internal].[keeps_rejected] @handle, @keeps OUTPUT;
IF @knows_requests <> 1
BEGIN
    SET @keeps = 1;
    -- read_request.sql
    $(read_request)
END;

-- Another database is checked as in check_shared.sql, without calling any of its procedures.
$(find_far_database)
IF @far_procedure IS NOT NULL
BEGIN TRY
    -- read_request.sql, as a string literal
    EXEC @far_procedure $(read_far_request), N'@conversation uniqueidentifier, @keeps bit OUTPUT', @conversation, @keeps OUTPUT;
END TRY
BEGIN CATCH
    IF XACT_STATE() <> 1
        THROW;
    SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
        ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
END CATCH;

IF @keeps = 1
    SELECT HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'INSERT') AS may_store;
