-- Leases the @take jobs that have been due longest. The search reads only columns of ix_work_items_due, in its order, so
-- it stops after @take rows. A seek on the clustered index would lock and sort all rows of the queue.
IF @has_rows = 1 AND @take > 0
BEGIN
    WITH next AS (
        SELECT TOP (@take) id
        FROM [ssbroker].[work_items] WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
        WHERE queue_name = @queue AND due <= @now AND (lease IS NULL OR leased_until <= @now)
            AND ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END < $(suspect_after)
        ORDER BY due, id
    )
    -- lease_job.sql
    UPDATE w SET $(lease_job)
    FROM next
    JOIN [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK) ON w.id = next.id;
    SET @got = @@ROWCOUNT;
    SET @left -= @got;
    IF @got < @take
        SET @has_rows = 0;
END;
