-- Fragment: removes old rows of @dead_queue from ssbroker.dead_jobs if their dead letters are gone. Users
-- delete dead letters with SQL too, so the rows cannot go with them. It checks more rows than the $(added) that were just added, which
-- limits the size of the table. It waits for no locked row.
IF HAS_PERMS_BY_NAME(N'ssbroker.dead_jobs', N'OBJECT', N'SELECT') + HAS_PERMS_BY_NAME(N'ssbroker.dead_jobs', N'OBJECT', N'UPDATE')
    + HAS_PERMS_BY_NAME(N'ssbroker.dead_jobs', N'OBJECT', N'DELETE')
    + HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'SELECT') = 4
BEGIN
    DECLARE @check_before datetime2(3) = DATEADD(day, -30, SYSUTCDATETIME()), @letter_is_gone datetime2(3) = '19000101';
    UPDATE TOP (10 + $(added)) j
    SET checked = CASE
        WHEN EXISTS (SELECT 1 FROM [ssbroker].[dead_letters] AS d WITH (NOLOCK) WHERE d.id = j.dead_letter_id) THEN SYSUTCDATETIME()
        ELSE @letter_is_gone
    END
    FROM [ssbroker].[dead_jobs] AS j WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
    WHERE j.queue_name = @dead_queue AND j.checked < @check_before;
    IF @@ROWCOUNT > 0
        DELETE j
        FROM [ssbroker].[dead_jobs] AS j WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
        WHERE j.queue_name = @dead_queue AND j.checked = @letter_is_gone;
END;
