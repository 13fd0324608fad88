-- Leases up to @wanted items of a long worker under @lease, and counts an attempt for each. Only the first row of a
-- conversation group is free, which keeps the order.
DECLARE @taken TABLE (id bigint);
DECLARE @left int = @wanted;
WITH next AS (
    SELECT TOP (@left) w.id, w.attempts, w.lease, w.leased_until
    FROM [ssbroker].[work_items] AS w WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK, FORCESEEK)
    WHERE w.queue_name = @queue AND w.due <= @now AND (w.lease IS NULL OR w.leased_until <= @now)
        -- This waits for an earlier item of the same group that is being completed, up to the session's lock timeout.
        -- Skipping that item would break the order, because its completion can still be rolled back.
        AND NOT EXISTS (
            SELECT 1
            FROM [ssbroker].[work_items] AS e WITH (READCOMMITTEDLOCK, INDEX ([ix_work_items_group]), FORCESEEK)
            WHERE e.conversation_group_id = w.conversation_group_id AND e.id < w.id
                -- The expression rules out a seek on the queue, which would wait for the items of other groups.
                AND e.queue_name + N'' = w.queue_name
        )
        -- A paused worker chooses its probe with this filter and this order.
        $(filter)
    ORDER BY $(order)
)
UPDATE next SET attempts = attempts + 1, lease = @lease, leased_until = @until
OUTPUT inserted.id INTO @taken (id);
SET @left -= @@ROWCOUNT;
