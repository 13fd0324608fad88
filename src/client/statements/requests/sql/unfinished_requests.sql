-- The remembered requests of @requester, oldest first. It waits for locks, so that it misses none that is being answered.
SELECT conversation_handle, note, created, deadline,
    CASE WHEN message_sequence_number IS NULL AND is_ended = 0 THEN 0 ELSE 1 END AS is_answered
FROM [ssbroker].[waiters]
WHERE requester = @requester
ORDER BY created;
