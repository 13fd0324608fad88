-- Records another failure of the message (@handle, @sequence), which stays in the retries for
-- @seconds and @milliseconds.
UPDATE [ssbroker].[retries]
SET due = DATEADD(second, @seconds, DATEADD(millisecond, @milliseconds, SYSUTCDATETIME())),
    attempts = @attempts,
    retries = @retries,
    last_reason = @reason
WHERE conversation_handle = @handle AND message_sequence_number = @sequence;
