SET LOCK_TIMEOUT 20;
SET NOCOUNT ON;
DECLARE @position int;
BEGIN TRANSACTION;
BEGIN TRY
    SAVE TRANSACTION ssb_before_lock;
    BEGIN TRY
        BEGIN CONVERSATION TIMER (@handle) TIMEOUT = 1;
    END TRY
    BEGIN CATCH
        IF ERROR_NUMBER() = 1222 OR XACT_STATE() <> 1
            THROW;
        IF ERROR_NUMBER() NOT IN (8426, 8429)
            SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
            ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
    END CATCH;
    BEGIN TRY
        ROLLBACK TRANSACTION ssb_before_lock;
    END TRY
    BEGIN CATCH
        IF @@TRANCOUNT > 0
            ROLLBACK TRANSACTION;
        THROW;
    END CATCH;
    SAVE TRANSACTION ssb_before_lock;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0 ROLLBACK TRANSACTION;
    THROW;
END CATCH;
SET LOCK_TIMEOUT -1;
SET @position = 5 - @count;
WHILE @position < 5
BEGIN
    BEGIN TRY
        IF @position = 0 BEGIN SET @position = 1; SEND ON CONVERSATION @handle MESSAGE TYPE @type (@b0); END;
        IF @position = 1 BEGIN SET @position = 2; SEND ON CONVERSATION @handle MESSAGE TYPE @type (@b1); END;
        IF @position = 2 BEGIN SET @position = 3; SEND ON CONVERSATION @handle MESSAGE TYPE @type (@b2); END;
        IF @position = 3 BEGIN SET @position = 4; SEND ON CONVERSATION @handle MESSAGE TYPE @type (@b3); END;
        IF @position = 4 BEGIN SET @position = 5; SEND ON CONVERSATION @handle MESSAGE TYPE @type (@b4); END;
    END TRY
    BEGIN CATCH
        SELECT @position - 6 + @count AS position, ERROR_NUMBER() AS error_number,
            ERROR_MESSAGE() AS error_message, XACT_STATE() AS transaction_state;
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
-- parameter @handle uniqueidentifier
-- parameter @count int
-- parameter @type nvarchar(128)
-- parameter @b0 varbinary(max)
-- parameter @b1 varbinary(max)
-- parameter @b2 varbinary(max)
-- parameter @b3 varbinary(max)
-- parameter @b4 varbinary(max)
