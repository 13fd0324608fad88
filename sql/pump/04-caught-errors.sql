-- Caught errors: keeping an error that reaches no caller. A step can fail several times a second, which would flood the
-- error log.

-- Stores the error of the CATCH block that calls it, at most once an hour, and then removes the rows that are over a
-- day old.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[store_error] @step nvarchar(128), @subject nvarchar(256) = N'' AS
BEGIN
    SET NOCOUNT ON;
    -- READPAST is an error under SERIALIZABLE. The caller's level returns when the procedure ends.
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    DECLARE @now datetime2(3) = SYSUTCDATETIME(), @code int = ERROR_NUMBER();

    -- 601: rows have moved during a scan. 1205: a deadlock. 1222: a lock timeout. 8426 and 8429: a dialog has just
    -- ended. The numbers from 51000 on are the pump's own signals.
    IF @code IN (601, 1205, 1222, 8426, 8429) OR @code BETWEEN 51000 AND 51999 RETURN;
    -- The caller must go on even if nothing can be stored.
    IF XACT_STATE() = -1 OR OBJECT_ID(N'ssbroker_internal.caught_errors', N'U') IS NULL RETURN;

    SET @subject = ISNULL(@subject, N'');
    IF EXISTS (
        SELECT 1
        FROM [ssbroker_internal].[caught_errors] WITH (NOLOCK)
        WHERE step = @step AND subject = @subject AND error_code = @code AND noted > DATEADD(hour, -1, @now))
        RETURN;

    INSERT INTO [ssbroker_internal].[caught_errors] WITH (ROWLOCK) (id, noted, step, subject, error_code, reason)
    VALUES (NEWID(), @now, @step, @subject, @code,
        CONCAT(LEFT(ERROR_MESSAGE(), 2048), N' (error ', @code, N' in ', ERROR_PROCEDURE(), N', line ', ERROR_LINE(),
            N')'));

    DELETE FROM [ssbroker_internal].[caught_errors] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
    WHERE noted < DATEADD(day, -1, @now);
END;
GO
