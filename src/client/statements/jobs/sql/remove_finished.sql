-- Removes up to @most expired rows from the history of @queue. Without history, every row has expired.
DECLARE @expired datetime2(3);
SELECT @expired = DATEADD(second, -ISNULL(keep_seconds, 0), SYSUTCDATETIME())
FROM [ssbroker].[job_queues] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
WHERE queue_name = @queue;
DELETE TOP (@most) f
FROM [ssbroker].[finished_jobs] AS f WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
WHERE queue_name = @queue AND finished < @expired;
SELECT @@ROWCOUNT AS removed;
