-- The steps before the COMMIT of a job's transaction.
BEGIN TRY
    -- dead_letter_job.sql or nothing
    $(dead_letter)
    DECLARE @deleted_jobs int = 0;
    -- uses_procedure.sql. The procedure skips a locked row, for which the statements below then wait.
    IF $(uses_procedure) = 1
        EXEC [ssbroker].[change_lease] @id, @lease, @kind = 0, @may_record = $(may_record), @changed = @deleted_jobs OUTPUT;
    IF @deleted_jobs = 0
    BEGIN
        -- record_if_kept.sql or nothing
        $(record)
        -- If another process has taken the job over, nothing of this attempt may be committed.
        DELETE w
        FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
        WHERE id = @id AND lease = @lease;
        IF @@ROWCOUNT = 0
            THROW $(lease_is_lost), N'The lease is lost.', 1;
    END;
    -- A call of send_replies.sql, or nothing
    $(sends)
    -- end_conversation.sql or nothing
    $(end)
END TRY
BEGIN CATCH
    SELECT ERROR_NUMBER() AS failure, ERROR_MESSAGE() AS error_message,
        ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
    -- No lock may wait for the client. sp_executesql demands that a transaction is open again at the end.
    IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    BEGIN TRANSACTION;
    RETURN;
END CATCH;
