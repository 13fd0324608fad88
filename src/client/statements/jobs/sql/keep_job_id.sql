-- Fragment: records that the job @id has become the dead letter that was just inserted, and sets @dead_queue to its queue.
-- A dead letter does not depend on that record.
IF HAS_PERMS_BY_NAME(N'ssbroker.dead_jobs', N'OBJECT', N'INSERT') = 1
BEGIN
    SELECT @dead_queue = queue_name FROM [ssbroker].[work_items] WITH (NOLOCK, FORCESEEK) WHERE id = @id;
    -- A user's INSTEAD OF trigger on the dead letters leaves no identity value.
    INSERT INTO [ssbroker].[dead_jobs] (id, dead_letter_id, queue_name, conversation_handle, message_sequence_number, checked)
    SELECT id, ISNULL(SCOPE_IDENTITY(), 0), queue_name, conversation_handle, message_sequence_number, SYSUTCDATETIME()
    FROM [ssbroker].[work_items] WITH (UPDLOCK, ROWLOCK, FORCESEEK)
    WHERE id = @id;
END;
