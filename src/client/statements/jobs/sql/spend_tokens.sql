-- Takes a token for each job that this request has leased. The messages that end a conversation are free.
IF @tokens IS NOT NULL AND @per_second IS NOT NULL
BEGIN
    -- The row is also written if the server's clock has gone back, because the bucket would not fill until it caught up.
    IF @left < @wanted OR @refilled > @clock
    BEGIN
        SELECT @tokens = @tokens - COUNT(*)
        FROM [ssbroker].[work_items] WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
        WHERE queue_name = @queue AND due = @until AND lease = @lease AND message_type_name NOT IN ($(last_types));
        UPDATE q SET tokens = @tokens, refilled = @clock
        FROM [ssbroker].[job_queues] AS q WITH (ROWLOCK, FORCESEEK)
        WHERE queue_name = @queue;
    END;
    -- If the rate has held jobs back, the next take waits for the next token.
    IF @limit_wait > 0 AND @free > @wanted AND (1 - @tokens) * 1000 / @per_second < @limit_wait
        SET @limit_wait = CASE WHEN @tokens >= 1 THEN 1 ELSE CEILING((1 - @tokens) * 1000 / @per_second) END;
END;
