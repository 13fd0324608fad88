-- Returns a row for each of the first 100 services of the queue @queue that is separate by default. If this login sees none of
-- the queue's services, it also returns a row with NULL. It returns nothing without the pump.
--
-- @received_by and @handle: the service and the conversation of a received message, or NULL. That service may be hidden.
IF ISNULL(HAS_PERMS_BY_NAME(N'ssbroker_internal.read_rule', N'OBJECT', N'EXECUTE'), 0) = 0
    RETURN;

DECLARE @queue_id int = OBJECT_ID(@queue), @service nvarchar(256), @rule varchar(30);
IF NOT EXISTS (SELECT 1 FROM sys.services WITH (NOLOCK) WHERE service_queue_id = @queue_id)
    SELECT @service AS service;

DECLARE targets CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
    SELECT TOP (100) name
    FROM sys.services WITH (NOLOCK)
    WHERE service_queue_id = @queue_id
        -- A service without a contract gets only replies, and the server chooses the dialogs of its notifications.
        AND service_id IN (
            SELECT service_id
            FROM sys.service_contract_usages WITH (NOLOCK)
            WHERE service_contract_id NOT IN (
                SELECT service_contract_id
                FROM sys.service_contracts WITH (NOLOCK)
                WHERE name LIKE N'http://schemas.microsoft.com/SQL/Notifications/%'
            )
        )
    UNION
    SELECT @received_by
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle AND is_initiator = 0;
OPEN targets;
WHILE 1 = 1
BEGIN
    FETCH NEXT FROM targets INTO @service;
    IF @@FETCH_STATUS <> 0
        BREAK;
    EXEC [ssbroker_internal].[read_rule] @service, NULL, @rule OUTPUT;
    IF @rule = 'unknown'
        SELECT @service AS service;
END;
