-- The takes of all replicas wait for each other while the queue has a limit. This lock comes before any other, so they
-- cannot deadlock.
DECLARE @tokens float, @refilled datetime2(3), @free int;
IF @paused IS NULL AND (@max_running IS NOT NULL OR @per_second IS NOT NULL)
    SELECT @tokens = tokens, @refilled = refilled
    FROM [ssbroker].[job_queues] WITH (UPDLOCK, ROWLOCK, FORCESEEK)
    WHERE queue_name = @queue;
