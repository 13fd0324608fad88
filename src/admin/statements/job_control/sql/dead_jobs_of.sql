-- The ids that some messages had as jobs. The caller picks the rows in which both columns belong to one message.
SELECT id, dead_letter_id, conversation_handle, message_sequence_number
FROM [ssbroker].[dead_jobs] WITH (NOLOCK)
WHERE message_sequence_number IN ($(sequences))
    AND conversation_handle IN ($(conversations));
