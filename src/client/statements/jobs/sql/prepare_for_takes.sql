-- Which objects for jobs this login can use. An administrator who has denied change_lease, or an older script that has
-- dropped it, rules out finish_job too.
SELECT $(job_schema) AS job_schema,
    ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.change_lease', N'OBJECT', N'EXECUTE')
        & HAS_PERMS_BY_NAME(N'ssbroker.finish_job', N'OBJECT', N'EXECUTE'), 0) AS has_finish_job;
