-- A job that has lost several leases may be killing its process, which therefore runs one at a time. It is taken only
-- once it is among the first due rows. Searching further would read every due row in every request.
IF @has_rows = 1 AND @takes_suspect = 1 AND @left > 0
BEGIN
    WITH next AS (
        SELECT TOP (@left) id, ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END AS losses
        FROM [ssbroker].[work_items] WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
        WHERE queue_name = @queue AND due <= @now AND (lease IS NULL OR leased_until <= @now)
        ORDER BY due, id
    )
    -- lease_job.sql
    UPDATE TOP (1) w SET $(lease_job)
    FROM next
    JOIN [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK) ON w.id = next.id
    WHERE next.losses >= $(suspect_after);
    SET @left -= @@ROWCOUNT;
END;
