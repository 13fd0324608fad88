-- Records the @reason why an attempt of the message (@handle, @sequence) has failed, which was counted before it ran.
-- The count and the reason change together, because the next replica may be reading the row already.
--
-- @is_counted: 0 to take the attempt back.
-- @most: the highest count that may remain.
-- @seconds, @milliseconds: for how long the handler has postponed the message, or 0. last_attempt is then the end of
--     that time.
-- $(name_queue) is a file in this folder.
$(name_queue)
UPDATE [ssbroker].[attempts]
SET attempts = CASE
        WHEN attempts > @most THEN @most
        WHEN @is_counted = 0 AND attempts > 0 THEN attempts - 1
        ELSE attempts
    END,
    last_reason = @reason,
    -- As in update_attempts.sql, a failure that is not counted must not restart the delay of a counted one.
    last_attempt = CASE
        WHEN @seconds > 0 OR @milliseconds > 0
            THEN DATEADD(second, @seconds, DATEADD(millisecond, @milliseconds, SYSUTCDATETIME()))
        WHEN @is_counted = 1 OR attempts <= 1 THEN SYSUTCDATETIME()
        ELSE last_attempt
    END
WHERE conversation_handle = @handle AND message_sequence_number = @sequence;
