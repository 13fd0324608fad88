IF @@TRANCOUNT = 0
    BEGIN TRANSACTION;
IF @@TRANCOUNT = 0
    RETURN;
SAVE TRANSACTION ssb_before_receive;
WAITFOR (RECEIVE TOP (100) conversation_group_id, conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, validation, message_enqueue_time, priority, message_body FROM [dbo].[Orders]), TIMEOUT 30000;
DECLARE @first int = @@ROWCOUNT;
DECLARE @got int = @first, @left int = 100 - @first, @groups int = 8;
WHILE @left > 0 AND @groups > 1 AND @got > 0
BEGIN
    SET @groups -= 1;
    RECEIVE TOP (@left) conversation_group_id, conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, validation, message_enqueue_time, priority, message_body FROM [dbo].[Orders];
    SET @got = @@ROWCOUNT;
    SET @left -= @got;
END;
IF @first = 0
    COMMIT TRANSACTION
ELSE
BEGIN
    SAVE TRANSACTION ssb_before_handling;
    IF OBJECT_ID(N'ssbroker.attempts', N'U') IS NOT NULL
        IF EXISTS (
            SELECT 1 FROM [ssbroker].[attempts] WITH (NOLOCK)
                WHERE last_attempt > DATEADD(second, -60, SYSUTCDATETIME()) AND attempts > 0
        )
        SELECT 1 AS has_recent_failures;
END;
