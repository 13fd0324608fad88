-- Like delete_row.sql, in a database whose queues can keep a history.
IF @keep_seconds IS NULL
BEGIN
    -- delete_row.sql
    $(delete_row)
END
ELSE
BEGIN
    -- record_finished.sql. Only this copy skips a locked row, so a job is deleted exactly when it is copied.
    $(record_finished)
    SET @got = @@ROWCOUNT;
    IF @got > 0
        DELETE w FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK) WHERE id = @id AND lease = @held;
END;
