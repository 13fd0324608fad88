-- A page of the jobs that have failed or lost a lease: up to @limit with an id above @after, of @queue or of all queues.
SELECT TOP (@limit) id, queue_name,
    CASE WHEN leased_until > SYSUTCDATETIME() THEN SYSUTCDATETIME() ELSE due END AS due,
    attempts, 0 AS retries,
    ISNULL(last_reason, CASE WHEN leased_until <= SYSUTCDATETIME() THEN N'its lease ran out' END) AS last_reason,
    service_name, message_type_name, conversation_handle, message_sequence_number,
    DATALENGTH(message_body) AS body_length
FROM [ssbroker].[work_items] WITH (NOLOCK)
WHERE id > @after AND (@queue IS NULL OR queue_name = @queue) AND lost_leases IS NOT NULL
    AND (last_reason IS NOT NULL OR lost_leases > 0 OR leased_until <= SYSUTCDATETIME())
ORDER BY id;
