-- Calls an HTTP service from T-SQL and waits for its response, which returns as a reply.
--
-- It uses the objects of `ssbroker init orders --url URL --reply`, and the activator has to run.
IF OBJECT_ID(N'dbo.call_service', N'P') IS NULL EXEC (N'CREATE PROCEDURE dbo.call_service AS RETURN;');
GO
ALTER PROCEDURE dbo.call_service @request nvarchar(max), @response nvarchar(max) OUTPUT, @timeout_ms int = 30000
AS
BEGIN
    SET NOCOUNT ON;
    -- A message is delivered only after its commit, so waiting inside a transaction would always time out.
    IF @@TRANCOUNT > 0 THROW 50000, N'Call dbo.call_service outside a transaction.', 1;

    DECLARE @dialog uniqueidentifier, @type nvarchar(256), @body varbinary(max);
    BEGIN DIALOG @dialog FROM SERVICE [//orders/client] TO SERVICE N'//orders/service' WITH ENCRYPTION = OFF;
    SEND ON CONVERSATION @dialog (@request);
    WAITFOR (
        RECEIVE TOP (1) @type = message_type_name, @body = message_body
        FROM dbo.orders_replies WHERE conversation_handle = @dialog
    ), TIMEOUT @timeout_ms;

    -- The request stays in the target's queue and is still delivered. Its late reply moves to ssbroker.unsent.
    END CONVERSATION @dialog;
    IF @type IS NULL THROW 50001, N'The service has not answered in time. See `ssbroker activator status`.', 1;
    IF @type <> N'DEFAULT' THROW 50002, N'The call has failed. See `ssbroker dlq list`.', 1;
    SET @response = CAST(@body AS nvarchar(max));
END;
GO
DECLARE @response nvarchar(max);
EXEC dbo.call_service N'{"city":"Köln"}', @response OUTPUT;
SELECT @response AS response;
GO
