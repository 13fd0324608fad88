IF XACT_STATE() = 1
BEGIN
    COMMIT TRANSACTION;
    SELECT @@TRANCOUNT AS open_transactions;
    IF @@TRANCOUNT = 0
    BEGIN
        BEGIN TRANSACTION;
        IF @@TRANCOUNT = 0
            RETURN;
        SAVE TRANSACTION ssb_before_receive;
        RECEIVE TOP (100) conversation_group_id, conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, validation, message_enqueue_time, priority, message_body FROM [dbo].[Orders];
        DECLARE @first int = @@ROWCOUNT;
        DECLARE @got int = @first, @left int = 100 - @first, @groups int = 8;
        WHILE @left > 0 AND @groups > 1 AND @got > 0
        BEGIN
            SET @groups -= 1;
            RECEIVE TOP (@left) conversation_group_id, conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, validation, message_enqueue_time, priority, message_body FROM [dbo].[Orders];
            SET @got = @@ROWCOUNT;
            SET @left -= @got;
        END;
        SAVE TRANSACTION ssb_before_handling;
    END;
END
ELSE
    SELECT -1 AS open_transactions;
