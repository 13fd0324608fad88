-- Leases the @take jobs that have been due longest. ix_work_items_due covers the search.
IF @has_rows = 1 AND @take > 0
BEGIN
    WITH next AS (
        SELECT TOP (@take) due, lease, leased_until, lost_leases, last_reason$(holder_columns)
        FROM [ssbroker].[work_items] WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK, FORCESEEK)
        WHERE queue_name = @queue AND due <= @now AND (lease IS NULL OR leased_until <= @now)
            AND ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END < $(suspect_after)
        ORDER BY due, id
    )
    -- lease_job.sql
    UPDATE next SET $(lease_job);
    SET @got = @@ROWCOUNT;
    SET @left -= @got;
    IF @got < @take
        SET @has_rows = 0;
END;
