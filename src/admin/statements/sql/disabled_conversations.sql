-- Lists the working conversations of the service @service if its queue is disabled, or only the conversation @handle.
-- far_database is NULL unless the other side is in a database of this server that this login can use.
-- The queue is checked first, because it is rarely disabled and there can be millions of endpoints.
DECLARE @service_id int = (
    SELECT s.service_id
    FROM sys.services AS s WITH (NOLOCK)
    JOIN sys.service_queues AS q WITH (NOLOCK) ON q.object_id = s.service_queue_id
    WHERE s.name = @service AND q.is_enqueue_enabled = 0);

IF @service_id IS NOT NULL
    SELECT e.conversation_handle, e.conversation_id, CAST(e.is_initiator AS bit) AS is_initiator, DB_NAME() AS own_database,
        CASE WHEN UPPER(e.far_broker_instance) = N'CURRENT DATABASE' THEN DB_NAME() ELSE (
            SELECT TOP (1) d.name
            FROM sys.databases AS d WITH (NOLOCK)
            WHERE CONVERT(nchar(36), d.service_broker_guid) = UPPER(e.far_broker_instance) AND HAS_DBACCESS(d.name) = 1
            -- A restored copy can have the same broker instance.
            ORDER BY d.is_broker_enabled DESC
        ) END AS far_database
    FROM sys.conversation_endpoints AS e WITH (NOLOCK)
    WHERE e.service_id = @service_id
        AND e.state IN ('SI', 'CO')
        -- Without an instance, the other side has not even acknowledged a message.
        AND e.far_broker_instance IS NOT NULL
        AND (@handle IS NULL OR e.conversation_handle = @handle);
