-- The steps before the COMMIT of a job's transaction.
BEGIN TRY
    -- dead_letter_job.sql, or record_finished.sql if the queue keeps a history, or nothing
    $(copy)
    -- If another process has taken the job over, nothing of this attempt may be committed.
    DELETE w
    FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
    WHERE id = @id AND lease = @lease;
    IF @@ROWCOUNT = 0
        THROW $(lease_is_lost), N'The lease is lost.', 1;
    -- A call of send_replies.sql, or nothing
    $(sends)
    -- end_conversation.sql or nothing
    $(end)
END TRY
BEGIN CATCH
    SELECT ERROR_NUMBER() AS failure, ERROR_MESSAGE() AS error_message;
    -- No lock may wait for the client. sp_executesql demands that a transaction is open again at the end.
    IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    BEGIN TRANSACTION;
    RETURN;
END CATCH;
