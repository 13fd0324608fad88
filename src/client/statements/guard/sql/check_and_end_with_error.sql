-- Fragment: like check_and_end.sql, but ends the conversation with the error @code and the description @text. Its unread
-- messages move to the dead letters if this login can insert there. Otherwise they keep the conversation open. An unread
-- Error message is stored, and left in @error_body. A second one, as after an expired lifetime, is left in @later_error.
--
-- $(is_user_message): the condition that message_type_name is not EndDialog, Error or DialogTimer.
DECLARE @unread TABLE (
    conversation_group_id uniqueidentifier,
    message_sequence_number bigint,
    service_name nvarchar(512),
    service_contract_name nvarchar(256),
    message_type_name nvarchar(256),
    message_body varbinary(max)
);
DECLARE @error_body varbinary(max), @later_error varbinary(max), @store_failure nvarchar(2048);
SAVE TRANSACTION ssb_before_end;
BEGIN TRY
    $(find_pending)
    DECLARE @keeps bit = ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'INSERT'), 0);
    -- Four messages are enough to find an application message among the system messages.
    DECLARE @most int = CASE WHEN @keeps = 1 THEN 2147483647 ELSE 4 END;
    RECEIVE TOP (@most) conversation_group_id, message_sequence_number, service_name, service_contract_name,
        message_type_name, message_body
    FROM $(queue) INTO @unread
    WHERE conversation_handle = @handle;
    IF @keeps = 0 AND EXISTS (SELECT 1 FROM @unread WHERE $(is_user_message))
        SET @found = @handle;

    IF @found IS NOT NULL
        SET @outcome = 'unread';
    ELSE IF ISNULL(@pending, 1) > 0
        SET @outcome = 'pending';
    ELSE
    BEGIN
        -- keep_waiting_error.sql, or nothing if the end follows in another transaction
        $(keep_waiting_error)

        SELECT TOP (1) @error_body = message_body
        FROM @unread
        WHERE message_type_name = N'http://schemas.microsoft.com/SQL/ServiceBroker/Error'
        ORDER BY CHARINDEX(N'<Code>-', CAST(message_body AS nvarchar(max)));
        IF @error_body IS NOT NULL
        BEGIN
            SELECT @later_error = message_body
            FROM @unread
            WHERE message_type_name = N'http://schemas.microsoft.com/SQL/ServiceBroker/Error'
                AND message_body <> @error_body;
            $(keep_error)
        END;

        -- END CONVERSATION @handle WITH ERROR = @code DESCRIPTION = @text;
        -- If this transaction has sent on the conversation, that would delete its messages, and follows in another one.
        $(end_with_error)
        IF @keeps = 1
        BEGIN
            INSERT INTO [ssbroker].[dead_letters] (
                parked, queue_name, conversation_handle, attempts, cause, reason, conversation_group_id,
                message_sequence_number, service_name, service_contract_name, message_type_name, message_body
            )
            SELECT SYSUTCDATETIME(), @queue, @handle, 0, N'conversation_ended',
                LEFT(N'its conversation was ended with an error: ' + @text, 2000), conversation_group_id,
                message_sequence_number, service_name, service_contract_name, message_type_name, message_body
            FROM @unread
            WHERE $(is_user_message)
            ORDER BY message_sequence_number;
            SET @moved = @@ROWCOUNT;
        END;
        SET @outcome = 'ended';
    END;
    IF @outcome <> 'ended'
    BEGIN
        $(roll_back_to_savepoint)
    END;
END TRY
BEGIN CATCH
    IF XACT_STATE() = 1
    BEGIN
        $(roll_back_to_savepoint)
    END;
    IF ERROR_NUMBER() <> 8426
        THROW;
    SET @outcome = 'ended';
END CATCH;
