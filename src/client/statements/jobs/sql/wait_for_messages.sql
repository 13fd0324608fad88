-- Waits until the queue has a message, without receiving it. It fails like a take if the queue is disabled or gone.
-- If no message comes, wait is the milliseconds until the next row is due, provided that is within @horizon.
DECLARE @group uniqueidentifier, @wait bigint;
WAITFOR (GET CONVERSATION GROUP @group FROM $(queue)), TIMEOUT $(milliseconds);
IF @group IS NULL
BEGIN
    -- try_check.sql for each periodic check that is due
    $(checks)
    DECLARE @latest datetime2(3) = DATEADD(millisecond, @horizon, SYSUTCDATETIME());
    SELECT TOP (1) @wait = DATEDIFF_BIG(millisecond, SYSUTCDATETIME(), due)
    FROM [ssbroker].[work_items] WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
    WHERE queue_name = @queue AND due <= @latest
    ORDER BY due;
END;
SELECT CASE WHEN @group IS NULL THEN 0 ELSE 1 END AS is_ready, @wait AS wait,
    -- job_schema.sql, or NULL once the consumer uses all objects
    $(job_schema) AS job_schema;
