-- Sends the @count messages of a job. packed/sql has the fragments that read them.
$(variables)
DECLARE @code int, @body varbinary(max);
WHILE @position < @count
BEGIN
    $(read_run)
    BEGIN TRY
        $(send_next)
    END TRY
    BEGIN CATCH
        -- A reply whose conversation is over is kept in ssbroker.unsent. Any other error fails the job.
        SET @code = ERROR_NUMBER();
        IF @handle <> @own OR XACT_STATE() <> 1 OR @code NOT IN ($(conversation_is_over))
            THROW;
        SET @body = $(body);
        $(keep_undelivered)
    END CATCH;
END;
