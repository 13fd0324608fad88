-- Calls the two procedures that ignore their errors for the sake of a user's write, and rolls back. It returns their errors in the
-- form of pump_errors.sql. Each is called twice, because a second call can find the dialog and the lock of the first.
SET LOCK_TIMEOUT 5000;
DECLARE @step nvarchar(128) = N'try_wake', @calls int, @is_sent bit, @is_new bit;
EXECUTE AS USER = N'ssbroker_pump';

WHILE @step IS NOT NULL
BEGIN
    BEGIN TRY
        BEGIN TRANSACTION;
        SET @calls = 0;
        WHILE @calls < 2
        BEGIN
            IF @step = N'try_wake'
                EXEC ssbroker_internal.try_wake @is_sent OUTPUT, @throws = 1;
            ELSE
                EXEC ssbroker_internal.try_send N'//ssbroker/pump', N'//ssbroker/pump', N'DEFAULT', N'DEFAULT', 0x01,
                    @is_sent OUTPUT, @is_new OUTPUT, @throws = 1;
            SET @calls += 1;
        END;
    END TRY
    BEGIN CATCH
        -- 601: rows have moved during a scan. 1205: a deadlock. 1222: a lock timeout.
        IF ERROR_NUMBER() NOT IN (601, 1205, 1222)
            SELECT N'a call of ' + @step,
                CONCAT(ERROR_MESSAGE(), N' (error ', ERROR_NUMBER(), N' in ', ERROR_PROCEDURE(), N', line ', ERROR_LINE(), N')');
    END CATCH;

    IF @@TRANCOUNT > 0 ROLLBACK;
    SET @step = CASE @step WHEN N'try_wake' THEN N'try_send' END;
END;

REVERT;
