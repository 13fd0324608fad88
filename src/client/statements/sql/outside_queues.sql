-- The backlog that waits outside each queue, in one result set: queue, messages, and the seconds that the oldest has
-- waited. Without the pump, that is only the requeued letters, as far as this login may read them.
--
-- $(database): nothing, or the quoted name of the database with a dot. $(database_text): the same as a literal.
-- $(queues): the argument of backlog_state.
IF HAS_PERMS_BY_NAME($(database_text) + N'[ssbroker_internal].[backlog_state]', N'OBJECT', N'EXECUTE') = 1
    EXEC $(database)[ssbroker_internal].[backlog_state] $(queues);
ELSE
BEGIN
    DECLARE @letters TABLE (queue nvarchar(300) NOT NULL, messages bigint NOT NULL, oldest datetime2(3) NOT NULL);
    IF HAS_PERMS_BY_NAME($(database_text) + N'[ssbroker].[retries]', N'OBJECT', N'SELECT') = 1
        INSERT INTO @letters
        SELECT queue_name, COUNT_BIG(*), MIN(due)
        FROM $(database)[ssbroker].[retries] WITH (NOLOCK)
        WHERE retries = 0 AND message_enqueue_time IS NULL
        GROUP BY queue_name;
    IF HAS_PERMS_BY_NAME($(database_text) + N'[ssbroker].[dead_letters]', N'OBJECT', N'SELECT') = 1
        INSERT INTO @letters
        SELECT queue_name, COUNT_BIG(*), MIN(parked)
        FROM $(database)[ssbroker].[dead_letters] WITH (NOLOCK)
        WHERE cause = N'requeued'
        GROUP BY queue_name;

    SELECT queue, SUM(messages) AS messages, DATEDIFF_BIG(second, MIN(oldest), SYSUTCDATETIME()) AS seconds
    FROM @letters
    GROUP BY queue;
END;
