-- Leases up to @wanted jobs of @queue under @lease. Due rows get the first half of the leases, new messages come next,
-- and due rows get any leases that remain. @is_turn_of_rows says who gets the odd one. A leased job is due when its
-- lease ends.
--
-- @has_rows and @has_messages say where jobs may be, and become 0 when that place has no more.
$(received_table)
DECLARE @left int, @take int, @meets_requester int = 0, @meets_last_attempt int = 0, @handle uniqueidentifier, @limit_wait int;
-- apply_limits.sql or nothing
$(apply_limits)
SET @left = @wanted;

-- take_suspect.sql or nothing
$(take_suspect)

SET @take = (@left + @is_turn_of_rows) / 2;
-- take_due_jobs.sql or nothing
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
