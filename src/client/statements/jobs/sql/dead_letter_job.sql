-- Copies a job to the dead letters.
INSERT INTO [ssbroker].[dead_letters] (parked, attempts, cause, reason, queue_name, service_name, service_contract_name,
    message_type_name, conversation_handle, conversation_group_id, message_sequence_number, message_body)
SELECT SYSUTCDATETIME(), @attempts, @cause, @reason, queue_name, service_name, service_contract_name,
    message_type_name, conversation_handle, conversation_group_id, message_sequence_number, message_body
FROM [ssbroker].[work_items] WITH (UPDLOCK, ROWLOCK, FORCESEEK)
WHERE id = @id AND lease = @lease;
