-- Fragment: sets @has_letters if a requeued letter is in flight, or is stored and on no retry schedule.
--
-- $(queue_lock): the name of the lock that all letters of the queue share while they are in flight.
-- $(all_retries), @most_attempts, @longest_wait: as in mark_groups.sql.

-- A letter has either its row or its lock. It can be taken or returned in between, so the lock is tested twice.
DECLARE @queue_lock nvarchar(255) = $(queue_lock);
IF APPLOCK_TEST(N'public', @queue_lock, N'Exclusive', N'Session') = 0
    SET @has_letters = 1;
IF HAS_PERMS_BY_NAME(N'ssbroker.retries', N'OBJECT', N'DELETE') = 1
    IF EXISTS (
        SELECT 1
        FROM $(all_retries)
            AND message_enqueue_time IS NULL
            AND due <= DATEADD(second, @longest_wait, SYSUTCDATETIME())
            AND retries = 0
            AND attempts <= @most_attempts
    )
        SET @has_letters = 1;
IF @requeued IS NOT NULL OR APPLOCK_TEST(N'public', @queue_lock, N'Exclusive', N'Session') = 0
    SET @has_letters = 1;
