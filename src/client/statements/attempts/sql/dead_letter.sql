-- Inserts a received message into the dead letters. There is one parameter for each column.
-- forget_if_counted.sql follows it, except in dead_letter_if_possible.sql.
INSERT INTO [ssbroker].[dead_letters] (
    parked, queue_name, service_name, service_contract_name, message_type_name, conversation_handle,
    conversation_group_id, message_sequence_number, attempts, cause, reason, message_body
)
VALUES (
    SYSUTCDATETIME(), @queue, @service, @contract, @type, @handle,
    @group, @sequence, @attempts, @cause, @reason, @body
);
