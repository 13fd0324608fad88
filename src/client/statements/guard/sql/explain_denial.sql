-- Runs after END CONVERSATION was denied for @handle. Returns one row: is_of_pump; is_initiator, NULL if this login cannot
-- see the endpoint; and owns_service, which is 1 if the conversation began under an earlier owner of its service.
--
-- @is_watch: 1 if the conversation's queue belongs to a watch.
SET NOCOUNT ON;
DECLARE @is_of_pump bit = 0, @is_initiator bit, @service int, @owner sysname;
SELECT @is_initiator = is_initiator, @service = service_id
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_handle = @handle;
SELECT @owner = USER_NAME(principal_id)
FROM sys.services WITH (NOLOCK)
WHERE service_id = @service;

-- Only the pump sends to the queue of a watch.
IF @is_watch = 1
    SET @is_of_pump = 1;
ELSE IF HAS_PERMS_BY_NAME(N'ssbroker_internal.is_pump_dialog', N'OBJECT', N'EXECUTE') = 1
    EXEC [ssbroker_internal].[is_pump_dialog] @handle, @is_of_pump OUTPUT;

SELECT @is_of_pump AS is_of_pump, @is_initiator AS is_initiator,
    CASE WHEN @owner = USER_NAME() OR IS_MEMBER(@owner) = 1 THEN 1 ELSE 0 END AS owns_service;
