-- Up to @limit jobs, in the order of their ids. It takes no locks.
DECLARE @now datetime2(3) = SYSUTCDATETIME();
SELECT TOP (@limit) id, queue_name, service_name, message_type_name, conversation_handle, message_sequence_number,
    $(state) AS state, $(error) AS error, $(columns), $(body) AS body
FROM $(table) AS w WITH (NOLOCK)
WHERE $(condition) AND $(selected)
ORDER BY id $(direction);
