-- Fragment of check_many.sql: the endpoints of the first 256 @handles. TOP inside APPLY keeps each lookup a seek.
--
-- $(positions): positions.sql
$(positions)
CROSS APPLY (
    SELECT TOP (1) e.conversation_handle, e.conversation_id, e.conversation_group_id, e.is_initiator,
        UPPER(e.far_broker_instance) AS far_broker
    FROM sys.conversation_endpoints AS e WITH (NOLOCK)
    WHERE e.conversation_handle = CAST(SUBSTRING(@handles, 16 * (16 * high.n + low.n) + 1, 16) AS uniqueidentifier)
) AS own
