-- How often the message (@handle, @sequence) has failed, when, and how many milliseconds ago that was.
SELECT attempts, last_reason, last_attempt, DATEDIFF_BIG(millisecond, last_attempt, SYSUTCDATETIME()) AS elapsed
FROM [ssbroker].[attempts]
WHERE conversation_handle = @handle AND message_sequence_number = @sequence;
