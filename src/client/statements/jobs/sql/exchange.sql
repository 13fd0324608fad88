-- The request by which a process renews or ends its leases, and takes new ones.
--
-- It is one transaction that ends before the first row is returned, so no lock waits for the client. Every statement
-- seeks, because a scan would wait for the locked rows of other queues.
--
-- @span: the length of a lease, in milliseconds.
SET NOCOUNT ON;
DECLARE @now datetime2(3) = SYSUTCDATETIME(), @position int = 0, @got int, @missed varbinary(max) = 0x;
DECLARE @until datetime2(3) = DATEADD(millisecond, @span, @now);
-- uses_procedure.sql, or 0 in a take, which waits for the queue anyway
DECLARE @uses_procedure int = $(uses_procedure);

BEGIN TRANSACTION;
SAVE TRANSACTION ssb_before_changes;
BEGIN TRY
    -- read_settings.sql, and before a take lock_limits.sql; nothing if the database has no settings
    $(settings)
    -- change_leases.sql or delete_leased.sql
    $(changes)
    -- take_jobs.sql, take_items.sql or nothing
    $(take)
END TRY
BEGIN CATCH
    -- A rollback to a savepoint does not count towards the five that disable a queue.
    IF XACT_STATE() = 1
    BEGIN
        $(roll_back_to_savepoint)
        COMMIT TRANSACTION;
    END
    ELSE IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    THROW;
END CATCH;
COMMIT TRANSACTION;

IF DATALENGTH(@missed) > 0
    SELECT @missed AS missed;
-- After a take: leased_rows.sql, check_taken_dialogs.sql or nothing, and then next_job.sql or next_item.sql
$(report)
