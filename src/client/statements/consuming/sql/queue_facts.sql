-- What a consumer of the queue @queue reads at startup. detects_poison is NULL if this login cannot see the queue.
--
-- @records: 1 to record the queue's services as shared, if this login may. record_error says why that has failed.
-- awaits_reading is 1 if one of them stays separate until the consumer reports that it has read the queue.
DECLARE @record_error nvarchar(4000), @awaits_reading int = 0;
IF @records = 1 AND OBJECT_ID(N'ssbroker_internal.record_reader') IS NOT NULL
    AND HAS_PERMS_BY_NAME(N'ssbroker_internal.record_reader', N'OBJECT', N'EXECUTE') = 1
BEGIN TRY
    EXEC @awaits_reading = [ssbroker_internal].[record_reader] @queue = @queue;
END TRY
BEGIN CATCH
    -- 2627: another replica has just recorded them.
    IF ERROR_NUMBER() <> 2627
        SET @record_error = ERROR_MESSAGE();
    SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
        ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
END CATCH;

SELECT
    (
        SELECT is_poison_message_handling_enabled FROM sys.service_queues WITH (NOLOCK)
        WHERE object_id = OBJECT_ID(@queue)
    ) AS detects_poison,
    CASE
        WHEN HAS_PERMS_BY_NAME(N'ssbroker.attempts', N'OBJECT', N'SELECT') = 1
            AND HAS_PERMS_BY_NAME(N'ssbroker.attempts', N'OBJECT', N'INSERT') = 1
            AND HAS_PERMS_BY_NAME(N'ssbroker.attempts', N'OBJECT', N'UPDATE') = 1
            AND HAS_PERMS_BY_NAME(N'ssbroker.attempts', N'OBJECT', N'DELETE') = 1
        THEN 1 ELSE 0
    END AS may_count,
    @record_error AS record_error,
    @awaits_reading AS awaits_reading,
    SYSUTCDATETIME() AS server_time,
    -- sql/is_outdated.sql in the parent folder
    $(is_outdated) AS is_outdated;
