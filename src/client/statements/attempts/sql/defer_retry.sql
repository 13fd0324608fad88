-- Records another failure of the message (@handle, @sequence), which stays in the retries for @delay milliseconds.
UPDATE [ssbroker].[retries]
SET due = DATEADD(millisecond, @delay, SYSUTCDATETIME()),
    attempts = @attempts,
    retries = @retries,
    last_reason = @reason
WHERE conversation_handle = @handle AND message_sequence_number = @sequence;
