-- Fragment of complete_job.sql: deletes the row of the job through a procedure of sql/18-roles.sql.
--
-- If the procedure is denied (229), missing (2812) or kept from its tables by a policy (33504, 50904), the request ends
-- without a row. The transaction is then unchanged, and the client completes it with delete_job.sql.
SET XACT_ABORT OFF;
BEGIN TRY
    EXEC [ssbroker].[finish_job] @id, @lease, $(may_record);
END TRY
BEGIN CATCH
    IF XACT_STATE() <> 1 OR ERROR_NUMBER() NOT IN (229, 2812, 33504, 50904)
        THROW;
    RETURN;
END CATCH;
