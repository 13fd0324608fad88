-- Reports when a long worker can take its next item. wait is in milliseconds, and ignores items that are being completed.
DECLARE @wait bigint;
IF @left > 0
    SELECT @wait = DATEDIFF_BIG(millisecond, SYSUTCDATETIME(),
        MIN(CASE WHEN w.lease IS NOT NULL AND w.leased_until > w.due THEN w.leased_until ELSE w.due END))
    FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
    WHERE w.queue_name = @queue
        AND NOT EXISTS (
            SELECT 1
            FROM [ssbroker].[work_items] AS e WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
            WHERE e.conversation_group_id = w.conversation_group_id AND e.queue_name = w.queue_name AND e.id < w.id
        );
SELECT CASE WHEN @left = 0 THEN 1 ELSE 0 END AS has_rows, 0 AS has_messages, 0 AS meets_requester, @wait AS wait,
    0 AS meets_last_attempt, CAST(NULL AS int) AS limit_wait, CAST(NULL AS int) AS job_schema;
