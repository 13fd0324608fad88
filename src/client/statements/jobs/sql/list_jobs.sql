-- A page of jobs: up to @limit with an id above @after, of @queue or of all queues.
SELECT TOP (@limit) id, queue_name,
    CASE WHEN leased_until > SYSUTCDATETIME() THEN SYSUTCDATETIME() ELSE due END AS due,
    attempts, 0 AS retries, last_reason, service_name, message_type_name, conversation_handle, message_sequence_number,
    DATALENGTH(message_body) AS body_length,
    CASE WHEN leased_until > SYSUTCDATETIME() THEN 1 ELSE 0 END AS is_running
FROM [ssbroker].[work_items] WITH (NOLOCK)
WHERE id > @after AND (@queue IS NULL OR queue_name = @queue) AND lost_leases IS NOT NULL $(filter)
ORDER BY id;
