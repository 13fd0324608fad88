-- What a consumer of the queue @queue reads at startup. detects_poison is NULL if this login cannot see the queue.
SELECT
    (
        SELECT is_poison_message_handling_enabled FROM sys.service_queues WITH (NOLOCK)
        WHERE object_id = OBJECT_ID(@queue)
    ) AS detects_poison,
    CASE
        WHEN HAS_PERMS_BY_NAME(N'ssbroker.attempts', N'OBJECT', N'SELECT') = 1
            AND HAS_PERMS_BY_NAME(N'ssbroker.attempts', N'OBJECT', N'INSERT') = 1
            AND HAS_PERMS_BY_NAME(N'ssbroker.attempts', N'OBJECT', N'UPDATE') = 1
            AND HAS_PERMS_BY_NAME(N'ssbroker.attempts', N'OBJECT', N'DELETE') = 1
        THEN 1 ELSE 0
    END AS may_count;
