-- The state of the request @handle, with one row for each stored message. Without messages, their columns are NULL.
SELECT m.message_sequence_number, m.message_type_name, m.message_body, w.is_ended, w.error_code, w.error_text
FROM [ssbroker].[waiters] AS w
LEFT JOIN [ssbroker].[waiter_messages] AS m ON m.conversation_handle = w.conversation_handle
WHERE w.conversation_handle = @handle
ORDER BY m.message_sequence_number;
