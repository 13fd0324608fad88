-- Asks whether a take could find anything: a message, or a row that is due within @horizon milliseconds. An idle consumer
-- sends this every second, so it has to stay short. It fails like a take if the queue is disabled or gone.
DECLARE @group uniqueidentifier, @latest datetime2(3) = DATEADD(millisecond, @horizon, SYSUTCDATETIME());
GET CONVERSATION GROUP @group FROM $(queue);
SELECT CASE WHEN @group IS NOT NULL OR EXISTS (
        SELECT 1 FROM [ssbroker].[work_items] WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
        WHERE queue_name = @queue AND due <= @latest
    ) THEN 1 ELSE 0 END AS has_work,
    -- job_schema.sql, or NULL once the consumer uses all objects
    $(job_schema) AS job_schema;
