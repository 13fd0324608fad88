-- Applies @count changes to rows that this process has leased. A row that another session has locked is skipped.
--
-- @data has the changes. Each begins with the id (8 bytes), the lease (16) and the kind (1):
--   0  deletes the row.
--   1  renews the lease. The count of interrupted attempts follows (4).
--   2  releases the row. The seconds and the milliseconds of the delay, the attempts, the lost leases and the
--      postponements to add follow (4 bytes each). Then come 1 for a failure due to a deployment (1), the length of the
--      reason (4) and the reason in UTF-16.
-- @missed gets five bytes for each change that was not made: its position, and 1 if the row still has the lease.
DECLARE @at int = 1, @id bigint, @held uniqueidentifier, @kind tinyint, @interrupted int,
    @due datetime2(3), @attempts int, @lost_leases int, @postponed int, @is_excused tinyint,
    @length int, @reason nvarchar(2000), @is_locked tinyint;
WHILE @position < @count
BEGIN
    SELECT @id = CAST(SUBSTRING(@data, @at, 8) AS bigint),
        @held = CAST(SUBSTRING(@data, @at + 8, 16) AS uniqueidentifier),
        @kind = CAST(SUBSTRING(@data, @at + 24, 1) AS tinyint);
    IF @kind = 1
    BEGIN
        -- A process that was asked to stop sends a count that is one too low. If it is then killed, the end of its
        -- lease restores the count instead of raising it.
        SELECT @due = @until, @interrupted = CAST(SUBSTRING(@data, @at + 25, 4) AS int);
        SET @at += 4;
    END
    ELSE IF @kind = 2
    BEGIN
        SELECT @due = DATEADD(second, CAST(SUBSTRING(@data, @at + 25, 4) AS int),
                DATEADD(millisecond, CAST(SUBSTRING(@data, @at + 29, 4) AS int), @now)),
            @attempts = CAST(SUBSTRING(@data, @at + 33, 4) AS int),
            @lost_leases = CAST(SUBSTRING(@data, @at + 37, 4) AS int),
            @postponed = CAST(SUBSTRING(@data, @at + 41, 4) AS int),
            @is_excused = CAST(SUBSTRING(@data, @at + 45, 1) AS tinyint),
            @length = CAST(SUBSTRING(@data, @at + 46, 4) AS int);
        SET @reason = CASE WHEN @length > 0 THEN CAST(SUBSTRING(@data, @at + 50, @length) AS nvarchar(2000)) END;
        SET @at += 25 + @length;
    END;

    -- The procedure has to do the same as the other branches. Each of its placeholders is 0 or 1.
    IF @uses_procedure = 1
        EXEC [ssbroker].[change_lease] @id, @held, @kind, $(may_record), @got OUTPUT, @is_locked OUTPUT, $(is_job),
            @due, @interrupted, @attempts, @lost_leases, @postponed, @is_excused, @reason;
    ELSE IF @kind = 0
    BEGIN
        -- delete_row.sql or delete_with_history.sql
        $(delete)
    END
    ELSE IF @kind = 1
    BEGIN
        UPDATE w
        -- A job sets due and lost_leases, and the item of a long worker sets attempts.
        SET leased_until = @until, $(when_renewed)
        FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
        WHERE id = @id AND lease = @held;
        SET @got = @@ROWCOUNT;
    END
    ELSE
    BEGIN
        UPDATE w
        SET lease = NULL,
            leased_until = NULL,
            due = @due,
            attempts = @attempts,
            last_reason = ISNULL(@reason, last_reason)
            -- A job also sets lost_leases, first_failed, postponements, started and first_reason.
            $(when_released)
        FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
        WHERE id = @id AND lease = @held;
        SET @got = @@ROWCOUNT;
    END;

    IF @got = 0
    BEGIN
        IF @uses_procedure = 0
            SELECT @is_locked = COUNT(*)
            FROM [ssbroker].[work_items] WITH (NOLOCK, FORCESEEK)
            WHERE id = @id AND lease = @held;
        SET @missed = @missed + CAST(@position AS binary(4)) + CAST(@is_locked AS binary(1));
    END;
    SELECT @at += 25, @position += 1;
END;
