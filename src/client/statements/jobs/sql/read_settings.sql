-- Reads the settings of @queue. A queue without a limit locks nothing.
DECLARE @paused datetime2(3), @max_running int, @per_second float, @keep_seconds int;
IF @uses_procedure = 0
    SELECT @paused = paused, @max_running = max_running, @per_second = CAST(rate_count AS float) / rate_seconds,
        @keep_seconds = keep_seconds
    FROM [ssbroker].[job_queues] WITH (NOLOCK, FORCESEEK)
    WHERE queue_name = @queue;
