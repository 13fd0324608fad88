-- The dead letter @id with its body.
--
-- $(hints): WITH (UPDLOCK, ROWLOCK) if the row is about to be changed, or nothing.
SELECT id, parked, queue_name, service_name, service_contract_name, message_type_name,
    conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason,
    DATALENGTH(message_body) AS body_length, message_body
FROM [ssbroker].[dead_letters] $(hints)
WHERE id = @id;
