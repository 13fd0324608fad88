-- Changes the first of the @count rows in @ids (8 bytes each) in order, each in a transaction of its own.
-- It returns one byte in `outcomes` for each row that it has finished: 1 if that row was changed, or else 0.
-- The client sends the remaining ids again. An error belongs to the first row, unless CATCH cannot see it, as when a table
-- is dropped meanwhile.
--
-- $(change): changes the row @id, and sets @changed to 1 or 0.
SET NOCOUNT ON;
DECLARE @position int = 0, @id bigint, @changed int, @outcomes varbinary(max) = 0x,
    @deadline datetime2(3) = DATEADD(second, 1, SYSUTCDATETIME());
BEGIN TRY
    WHILE @position < @count
    BEGIN
        SET @id = CAST(SUBSTRING(@ids, 8 * @position + 1, 8) AS bigint);
        $(change)
        SELECT @outcomes = @outcomes + CAST(CAST(@changed AS tinyint) AS binary(1)), @position += 1;

        -- The deadline keeps large bodies and slow commits within the command timeout, and lets the client show progress.
        IF SYSUTCDATETIME() > @deadline OR (@changed = 0 AND @stops_at_unchanged = 1)
            BREAK;

        -- Only the first row waits long for a lock, because a command timeout would lose the outcomes.
        IF @position = 1
            SET LOCK_TIMEOUT 1000;
    END;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0 ROLLBACK TRANSACTION;
    -- A later row that fails is the first of the next request.
    IF @position = 0 THROW;
END CATCH;
SELECT @outcomes AS outcomes;
