-- Leases up to @wanted jobs of @queue under @lease. Due rows get the first half of the leases, new messages come next,
-- and due rows get any leases that remain. @is_turn_of_rows says who gets the odd one. A leased job is due when its
-- lease ends.
--
-- @has_rows and @has_messages say where jobs may be, and become 0 when that place has no more.
$(received_table)
DECLARE @left int, @take int, @meets_requester int = 0, @handle uniqueidentifier, @limit_wait int;
-- apply_limits.sql or nothing
$(apply_limits)
SET @left = @wanted;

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

SET @take = (@left + @is_turn_of_rows) / 2;
-- take_due_jobs.sql
$(take_due_jobs)

IF @has_messages = 1 AND @left > 0
BEGIN
    SET @take = @left;
    -- receive_next.sql or receive_groups.sql
    $(receive)
    -- Copies @received to the table, with the lease.
    $(insert_received);
    SET @left -= @@ROWCOUNT;
END;

SET @take = @left;
$(take_due_jobs)
-- spend_tokens.sql or nothing
$(spend_tokens)
