-- A job that has lost several leases may be killing its process, which therefore runs one at a time. It is taken only
-- once it is among the first due rows. Searching further would read every due row in every request.
--
-- Its last attempt runs alone, and is not even leased beside other jobs, because their crash would count against it.
-- @suspects: 0 takes no suspect. A last attempt is skipped with 1, reported with 2, and taken with 3.
IF @has_rows = 1 AND @suspects > 0 AND @left > 0
BEGIN
    DECLARE @suspect_id bigint, @suspect_losses int;
    WITH next AS (
        SELECT TOP (@left) id, due, ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END AS losses
        FROM [ssbroker].[work_items] WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
        WHERE queue_name = @queue AND due <= @now AND (lease IS NULL OR leased_until <= @now)
            AND (@suspects > 1 OR ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END <> $(alone_after))
        ORDER BY due, id
    )
    SELECT TOP (1) @suspect_id = id, @suspect_losses = losses
    FROM next
    WHERE losses >= $(suspect_after)
    ORDER BY due, id;

    IF @suspect_losses = $(alone_after) AND @suspects = 2
        SELECT @meets_last_attempt = 1, @left = 0;
    ELSE IF @suspect_id IS NOT NULL
    BEGIN
        -- lease_job.sql
        UPDATE w SET $(lease_job)
        FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
        WHERE w.id = @suspect_id;

        IF @@ROWCOUNT = 1
            SET @left = CASE WHEN @suspect_losses = $(alone_after) THEN 0 ELSE @left - 1 END;
    END;
END;
