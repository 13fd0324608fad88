-- Like stranded_messages.sql, for the first rows of the history. Only a queue with settings has one, so no scan is needed.
IF HAS_PERMS_BY_NAME(N'ssbroker.finished_jobs', N'OBJECT', N'SELECT') = 1
    AND HAS_PERMS_BY_NAME(N'ssbroker.job_queues', N'OBJECT', N'SELECT') = 1
    SELECT N'finished_jobs' AS [table], j.queue_name AS queue, f.service_name AS service, COUNT_BIG(*) AS count
    FROM (
        SELECT queue_name FROM [ssbroker].[job_queues] WITH (NOLOCK) WHERE queue_name COLLATE DATABASE_DEFAULT NOT IN ($(queues))
    ) AS j
    CROSS APPLY (
        SELECT TOP ($(limit)) service_name FROM [ssbroker].[finished_jobs] WITH (NOLOCK) WHERE queue_name = j.queue_name
    ) AS f
    GROUP BY j.queue_name, f.service_name;
