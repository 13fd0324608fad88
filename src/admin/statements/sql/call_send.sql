-- Calls ssbroker.send for each message, in the open transaction. Returns a row for each message that the procedure rejects.
--
-- $(variables), $(read_run) and $(body) are files in src/client/statements/packed/sql.
$(variables)
DECLARE @body varbinary(max);
WHILE @position < @count
BEGIN
    $(read_run)
    SET @position += 1;
    SET @body = $(body);
    BEGIN TRY
        IF @job_queue IS NULL
            EXEC [ssbroker].[send] @from = @from, @to = @to, @body = @body, @contract = @contract, @type = @type,
                @key = @key, @after_seconds = @seconds;
        ELSE
            EXEC [ssbroker].[send] @queue = @job_queue, @body = @body, @contract = @contract, @type = @type,
                @key = @key, @after_seconds = @seconds;
    END TRY
    BEGIN CATCH
        -- The procedure rejects its arguments with this number, before it has changed anything.
        IF ERROR_NUMBER() <> 50000 OR XACT_STATE() <> 1
            THROW;
        SELECT @position - 1 AS position, ERROR_MESSAGE() AS reason;
    END CATCH;
END;
