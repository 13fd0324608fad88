-- The rows of @queue that end a conversation, and still wait for jobs of it that are gone.
SELECT w.id
FROM [ssbroker].[work_items] AS w WITH (NOLOCK)
WHERE w.queue_name = @queue AND w.due > SYSUTCDATETIME() AND w.lease IS NULL AND w.lost_leases IS NOT NULL
    AND w.last_reason IS NULL AND w.message_type_name IN ($(last_types)) AND $(waits_for_conversation) = 0;
