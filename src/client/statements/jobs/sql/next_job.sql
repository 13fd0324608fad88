-- Reports where further jobs are. wait is the milliseconds until the next row is due, if that is within @horizon.
DECLARE @wait bigint, @latest datetime2(3) = DATEADD(millisecond, @horizon, @now);
IF @horizon > 0 AND @has_rows = 0
    SELECT TOP (1) @wait = DATEDIFF_BIG(millisecond, @now, due)
    FROM [ssbroker].[work_items] WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
    WHERE queue_name = @queue AND due <= @latest AND due > @now
    ORDER BY due;
-- A due row that was not taken is locked, or is a suspect that has to wait. It is tried again after a second.
IF @horizon > 0 AND @has_rows = 0 AND ISNULL(@wait, @horizon) > 1000
    SELECT TOP (1) @wait = 1000
    FROM [ssbroker].[work_items] WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
    WHERE queue_name = @queue AND due <= @now;
SELECT @has_rows AS has_rows, @has_messages AS has_messages, @meets_requester AS meets_requester, @wait AS wait,
    @meets_last_attempt AS meets_last_attempt,
    -- job_schema.sql lets a running consumer notice an upgrade. It is left out once the consumer uses all objects.
    @limit_wait AS limit_wait, $(job_schema) AS job_schema;
