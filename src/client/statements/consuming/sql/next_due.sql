-- In how many milliseconds the next row that waits for a queue is due. Each of these columns is NULL if there is no
-- such row, or if this login cannot use the table. has_letters says whether messages may have to wait for requeued
-- letters.
--
-- @all: 1 to search the dead letters even if ssbroker.retries exists.
-- @finds_jobs: 1 to search ssbroker.work_items too.
-- $(retries), $(requeued): the table WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK), and a WHERE clause for the rows of
-- the queue.
-- $(jobs): the same with FORCESEEK.
DECLARE @retry bigint, @requeued bigint, @job bigint, @has_letters bit = 0;

IF HAS_PERMS_BY_NAME(N'ssbroker.retries', N'OBJECT', N'DELETE') = 1
    SELECT @retry = DATEDIFF_BIG(millisecond, SYSUTCDATETIME(), MIN(due))
    FROM $(retries);
ELSE
    SET @all = 1;

-- Dead letters are marked as requeued only while there is no retry table, and no index finds them.
IF @all = 1 AND HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'DELETE') = 1
    SELECT @requeued = DATEDIFF_BIG(millisecond, SYSUTCDATETIME(), MIN(parked))
    FROM $(requeued);

IF @finds_jobs = 1 AND HAS_PERMS_BY_NAME(N'ssbroker.work_items', N'OBJECT', N'DELETE') = 1
    SELECT TOP (1) @job = DATEDIFF_BIG(millisecond, SYSUTCDATETIME(), due)
    FROM $(jobs)
    ORDER BY due;

-- find_letters.sql, or nothing for a consumer whose messages wait for no letter
$(find_letters)

-- An ordered consumer records in ssbroker.job_queues that the queue is no longer one of jobs. Doing so each time
-- outlasts a consumer of jobs that stops later.
$(clear_consumer)
SELECT @retry AS retry, @requeued AS requeued, @job AS job, @has_letters AS has_letters,
    SYSUTCDATETIME() AS server_time;
