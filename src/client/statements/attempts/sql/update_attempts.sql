-- Fragment of add_attempt.sql, for a message that has a row.
--
-- @starts_delay: 1 if the attempt has failed, and 0 if it has not run yet or is not counted.
UPDATE [ssbroker].[attempts]
SET attempts = attempts + CASE WHEN attempts < @limit THEN 1 ELSE 0 END,
    last_reason = @reason,
    -- Once an attempt is counted, this marks the start of the retry delay. Only a counted failure may update it.
    -- Otherwise replicas that try the message early would keep it from ever becoming a dead letter.
    last_attempt = CASE WHEN @starts_delay = 1 OR attempts = 0 THEN SYSUTCDATETIME() ELSE last_attempt END
WHERE conversation_handle = @handle AND message_sequence_number = @sequence;
