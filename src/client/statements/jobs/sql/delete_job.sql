-- Fragment of complete_job.sql: deletes the row of the job, in any version of the schema and with any login.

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
