-- Fragment: follows the messages, and returns a result set only if a message has failed in the last minute.
--
-- $(column): has_recent_failures.
IF OBJECT_ID(N'ssbroker.attempts', N'U') IS NOT NULL
    IF EXISTS (
        SELECT 1 FROM [ssbroker].[attempts] WITH (NOLOCK)
        WHERE last_attempt > DATEADD(second, -60, SYSUTCDATETIME()) AND attempts > 0
    )
        SELECT 1 AS $(column);
