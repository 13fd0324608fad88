{# Fills @pooled with the working dialogs to the service @service that the pump or a pool of the library has begun. `lane` is NULL
   for those of the library, whose groups have a mark. It finds none for a user outside db_owner, who cannot see pending messages. #}
DECLARE @pooled TABLE (handle uniqueidentifier NOT NULL PRIMARY KEY, conversation_group uniqueidentifier NOT NULL, service_id int NOT NULL,
    contract_id int NOT NULL, broker nvarchar(128) NULL, lane int NULL, names_broker bit NULL, is_retired bit NULL, used datetime2(3) NULL);
INSERT INTO @pooled (handle, conversation_group, service_id, contract_id, broker)
SELECT DISTINCT conversation_handle, conversation_group_id, service_id, service_contract_id, UPPER(far_broker_instance)
FROM sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = @service AND is_initiator = 1 AND state IN ('SO', 'CO')
    AND CONVERT(nchar(36), conversation_group_id) LIKE N'55B0C0DE-0004-%' AND IS_MEMBER(N'db_owner') = 1;
IF OBJECT_ID(N'ssbroker_internal.dialogs', N'U') IS NOT NULL AND IS_MEMBER(N'db_owner') = 1
    INSERT INTO @pooled
    SELECT DISTINCT e.conversation_handle, e.conversation_group_id, e.service_id, e.service_contract_id, UPPER(e.far_broker_instance), d.lane,
        CASE WHEN d.broker_instance IS NULL THEN 0 ELSE 1 END, d.is_retired, d.used
    FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK)
    JOIN sys.conversation_endpoints AS e WITH (NOLOCK) ON e.conversation_handle = d.conversation_handle
    WHERE e.far_service = @service AND e.state IN ('SO', 'CO');
