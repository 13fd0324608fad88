-- Copies a job to the history, and locks its row for the DELETE that follows.
INSERT INTO [ssbroker].[finished_jobs] (id, queue_name, finished, started, stored, message_enqueue_time, attempts, host,
    process_id, service_name, message_type_name, conversation_handle, message_sequence_number, body_length, message_body)
SELECT id, queue_name, SYSUTCDATETIME(), started, stored, message_enqueue_time, attempts + 1, host,
    process_id, service_name, message_type_name, conversation_handle, message_sequence_number,
    ISNULL(DATALENGTH(message_body), 0), SUBSTRING(message_body, 1, 4000)
FROM [ssbroker].[work_items] WITH (UPDLOCK, $(row_hints), FORCESEEK)
WHERE id = @id AND lease = $(lease);
