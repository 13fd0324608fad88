-- How often the message (@handle, @sequence) has failed, and how many milliseconds ago.
SELECT attempts, last_reason, DATEDIFF_BIG(millisecond, last_attempt, SYSUTCDATETIME()) AS elapsed
FROM [ssbroker].[attempts]
WHERE conversation_handle = @handle AND message_sequence_number = @sequence;
