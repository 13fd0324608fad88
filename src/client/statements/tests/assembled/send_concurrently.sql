SET NOCOUNT ON;
DECLARE
    @position int = 0,
    @run_end int = 0,
    @at int = 1,
    @length int,
    @handle uniqueidentifier,
    @type nvarchar(128);
DECLARE @locked uniqueidentifier, @state int = 1;
SET LOCK_TIMEOUT 20; SET DEADLOCK_PRIORITY LOW; BEGIN TRANSACTION;
WHILE @position < @count AND @state = 1
BEGIN
    IF @position = @run_end
    BEGIN
        SELECT
            @handle = CAST(SUBSTRING(@runs, @at, 16) AS uniqueidentifier),
            @run_end = CAST(SUBSTRING(@runs, @at + 16, 4) AS int),
            @length = CAST(SUBSTRING(@runs, @at + 20, 4) AS int);
        IF @length > 0
            SET @type = CAST(SUBSTRING(@runs, @at + 24, @length) AS nvarchar(128));
        SET @at += 24 + @length;
    END;
    IF @handle = @locked
    BEGIN
        SELECT @position AS position, 1222 AS error_number, N'The conversation is locked.' AS error_message;
        SET @position += 1;
    END
    ELSE
    BEGIN TRY
        WHILE @position < @run_end
        BEGIN
            SET @position += 1;
            SEND ON CONVERSATION @handle MESSAGE TYPE @type (SUBSTRING(
                @bodies,
                    CAST(SUBSTRING(@spans, 8 * @position - 7, 4) AS int),
                    CAST(SUBSTRING(@spans, 8 * @position - 3, 4) AS int)
            ));
        END;
    END TRY
    BEGIN CATCH
        SET @state = XACT_STATE();
        IF ERROR_NUMBER() = 1222
            SET @locked = @handle;
        SELECT @position - 1 AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message;
    END CATCH;
END;
IF XACT_STATE() = 1
BEGIN
    COMMIT TRANSACTION;
    SELECT 0 AS rolled_back, @handle AS conversation_handle;
END
ELSE
BEGIN
    IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    SELECT 1 AS rolled_back, @handle AS conversation_handle;
END;
-- parameter @count int
-- parameter @runs varbinary(max)
-- parameter @spans varbinary(max)
-- parameter @bodies varbinary(max)
