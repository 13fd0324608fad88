-- Records that an ordered consumer has tried the job (@handle, @sequence), which is due again in
-- @seconds and @milliseconds.
UPDATE w
SET due = DATEADD(second, @seconds, DATEADD(millisecond, @milliseconds, SYSUTCDATETIME())),
    attempts = @attempts,
    last_reason = @reason,
    lease = NULL,
    leased_until = NULL
FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
WHERE conversation_handle = @handle AND message_sequence_number = @sequence;
