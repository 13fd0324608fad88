-- Inserts a received message into the retries, due in @seconds and @milliseconds. The other parameters are its columns.
INSERT INTO [ssbroker].[retries] (
    queue_name, due, attempts, retries, last_reason, conversation_group_id, conversation_handle,
    message_sequence_number, service_name, service_contract_name, message_type_name, validation, message_enqueue_time,
    priority, message_body
)
VALUES (
    @queue, DATEADD(second, @seconds, DATEADD(millisecond, @milliseconds, SYSUTCDATETIME())),
    @attempts, @retries, @reason, @group, @handle,
    @sequence, @service, @contract, @type, N'N', @enqueued,
    @priority, @body
);
-- forget_if_counted.sql, because the new row holds the count
$(forget_if_counted)
