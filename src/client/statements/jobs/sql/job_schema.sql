-- Which objects for jobs the database has and this login may use, as a number of JobSchema.
CASE
    WHEN ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.job_queues', N'OBJECT', N'SELECT')
        + HAS_PERMS_BY_NAME(N'ssbroker.job_queues', N'OBJECT', N'INSERT')
        + HAS_PERMS_BY_NAME(N'ssbroker.job_queues', N'OBJECT', N'UPDATE'), 0) < 3 THEN 1
    WHEN ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.finished_jobs', N'OBJECT', N'SELECT')
        + HAS_PERMS_BY_NAME(N'ssbroker.finished_jobs', N'OBJECT', N'INSERT')
        + HAS_PERMS_BY_NAME(N'ssbroker.finished_jobs', N'OBJECT', N'DELETE'), 0) < 3 THEN 2
    ELSE 3
END
