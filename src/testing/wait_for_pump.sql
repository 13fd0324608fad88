-- Waits until the pump has sent everything that is due, but for two seconds at most, because the test can have stopped it.
SET LOCK_TIMEOUT 0;
DECLARE @now datetime2(3) = SYSUTCDATETIME(), @rounds int = 0;
WHILE @rounds < 100
BEGIN
    BEGIN TRY
        IF NOT EXISTS (SELECT 1 FROM ssbroker_internal.schedules WHERE is_paused = 0 AND attempt_at <= @now)
            AND NOT EXISTS (SELECT 1 FROM ssbroker_internal.scheduled WHERE due <= @now)
            AND NOT EXISTS (SELECT 1 FROM ssbroker_internal.outgoing WHERE hold_id = 0) BREAK;
    END TRY
    BEGIN CATCH
        -- A locked row can be one that the pump is sending.
        IF ERROR_NUMBER() <> 1222 THROW;
    END CATCH;
    WAITFOR DELAY '00:00:00.020';
    SET @rounds += 1;
END;
