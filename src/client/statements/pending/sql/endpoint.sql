-- The state of the conversation @handle, and where its dialog leads. The broker instance is NULL unless the dialog names
-- one or an instance has acknowledged a message. The contract is NULL if the login has no permission on it.
DECLARE @service nvarchar(256) = (
    SELECT s.name
    FROM sys.conversation_endpoints AS e WITH (NOLOCK)
    JOIN sys.services AS s WITH (NOLOCK) ON s.service_id = e.service_id
    WHERE e.conversation_handle = @handle);
DECLARE @sees_service bit = IIF(@service IS NULL, 0, 1);
IF @sees_service = 0 AND HAS_PERMS_BY_NAME(N'ssbroker_internal.service_of_dialog', N'OBJECT', N'EXECUTE') = 1
    EXEC [ssbroker_internal].[service_of_dialog] @handle, @service OUTPUT;

SELECT CAST(e.state AS nvarchar(2)) AS state, CAST(e.is_initiator AS int) AS is_initiator,
    @service AS from_service, @sees_service AS sees_service, e.far_service AS to_service,
    e.far_broker_instance AS broker_instance, c.name AS contract
FROM sys.conversation_endpoints AS e WITH (NOLOCK)
LEFT JOIN sys.service_contracts AS c WITH (NOLOCK) ON c.service_contract_id = e.service_contract_id
WHERE e.conversation_handle = @handle AND @service IS NOT NULL;
