-- The branch of change_leases.sql that deletes a job of a queue with history. Only the copy skips a locked row, so a job
-- is deleted exactly when it is copied.
IF @kind = 0 AND @keep_seconds IS NOT NULL
BEGIN
    -- record_finished.sql
    $(record_finished)
    SET @got = @@ROWCOUNT;
    IF @got > 0
        DELETE w FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK) WHERE id = @id AND lease = @held;
END
ELSE
