SET NOCOUNT ON;
IF @@TRANCOUNT <> 1 OR XACT_STATE() <> 1
    RETURN;
DECLARE
    @position int = 0,
    @run_end int = 0,
    @at int = 1,
    @length int,
    @handle uniqueidentifier,
    @type nvarchar(128);
DECLARE @is_usable bit = 1;
WHILE @position < @checks
BEGIN
    SELECT @handle = CAST(SUBSTRING(@handles, 16 * @position + 1, 16) AS uniqueidentifier);
    IF NOT EXISTS (
        SELECT 1
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE conversation_handle = @handle AND state IN ('SO', 'CO')
    )
    BEGIN
        SET @is_usable = 0;
        SELECT @position AS unusable;
    END;
    SET @position += 1;
END;
IF @is_usable = 0
    RETURN;
SET @position = 0;
SAVE TRANSACTION ssb_before_messages;
BEGIN TRY
    WHILE @position < @count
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
        IF SUBSTRING(@can_move, @position + 1, 1) = 0x01
        BEGIN
            SET LOCK_TIMEOUT 20;
        END
        ELSE
            SET LOCK_TIMEOUT -1;
        WHILE @position < @run_end
        BEGIN
            SET @position += 1;
            SEND ON CONVERSATION @handle MESSAGE TYPE @type (SUBSTRING(
                @bodies,
                    CAST(SUBSTRING(@spans, 8 * @position - 7, 4) AS int),
                    CAST(SUBSTRING(@spans, 8 * @position - 3, 4) AS int)
            ));
        END;
    END;
END TRY
BEGIN CATCH
    IF XACT_STATE() = 1
    BEGIN
        BEGIN TRY
            ROLLBACK TRANSACTION ssb_before_messages;
        END TRY
        BEGIN CATCH
            IF @@TRANCOUNT > 0
                ROLLBACK TRANSACTION;
            THROW;
        END CATCH;
        SAVE TRANSACTION ssb_before_messages;
    END;
    SELECT @position - 1 AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message;
    RETURN;
END CATCH;
SET LOCK_TIMEOUT -1;
COMMIT TRANSACTION;
SELECT 1 AS is_committed;
BEGIN TRANSACTION;
SAVE TRANSACTION ssb_before_receive; SAVE TRANSACTION ssb_before_handling;
-- parameter @count int
-- parameter @runs varbinary(max)
-- parameter @spans varbinary(max)
-- parameter @bodies varbinary(max)
-- parameter @can_move varbinary(max)
-- parameter @handles varbinary(max)
-- parameter @checks int
