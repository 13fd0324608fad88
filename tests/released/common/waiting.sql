-- Leaves a message in each place that every schema version has. Its text names the place.
DECLARE @dialog uniqueidentifier, @handle uniqueidentifier, @group uniqueidentifier, @now datetime2(3) = SYSUTCDATETIME();
CREATE TABLE dbo.Done (body nvarchar(50) NOT NULL);

BEGIN DIALOG @dialog FROM SERVICE [//Web] TO SERVICE '//Invoices' WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @dialog;
RECEIVE @handle = conversation_handle, @group = conversation_group_id FROM dbo.Invoices;
INSERT INTO ssbroker.retries (queue_name, due, attempts, retries, last_reason, conversation_group_id, conversation_handle,
    message_sequence_number, service_name, service_contract_name, message_type_name, validation, message_enqueue_time, priority,
    message_body)
VALUES (N'[dbo].[Invoices]', @now, 1, 1, N'no paper', @group, @handle,
    0, N'//Invoices', N'DEFAULT', N'DEFAULT', N'N ', @now, 5,
    CAST(N'retry' AS varbinary(max)));

BEGIN DIALOG @dialog FROM SERVICE [//Web] TO SERVICE '//Invoices' WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @dialog;
RECEIVE @handle = conversation_handle, @group = conversation_group_id FROM dbo.Invoices;
INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name, conversation_handle,
    conversation_group_id, message_sequence_number, attempts, cause, reason, message_body)
VALUES (@now, N'[dbo].[Invoices]', N'//Invoices', N'DEFAULT', N'DEFAULT', @handle,
    @group, 0, 1, N'refused', N'no address', CAST(N'dead letter' AS varbinary(max)));

BEGIN DIALOG @dialog FROM SERVICE [//Web] TO SERVICE '//Mails' WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @dialog;
RECEIVE @handle = conversation_handle, @group = conversation_group_id FROM dbo.Mails;
INSERT INTO ssbroker.work_items (queue_name, stored, due, attempts, conversation_group_id, conversation_handle,
    message_sequence_number, service_name, service_contract_name, message_type_name, validation, message_enqueue_time, priority,
    message_body)
VALUES (N'[dbo].[Mails]', @now, @now, 0, @group, @handle,
    0, N'//Mails', N'DEFAULT', N'DEFAULT', N'N ', @now, 5,
    CAST(N'job' AS varbinary(max)));

INSERT INTO ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, error_code, reason,
    message_body)
VALUES (@now, N'//Web', N'//Invoices', N'DEFAULT', N'DEFAULT', 8408, N'the contract was missing', CAST(N'unsent' AS varbinary(max)));

INSERT INTO ssbroker.delayed_messages (due, from_service_name, to_service_name, message_type_name, message_body)
VALUES (DATEADD(second, 60, @now), N'//Web', N'//Invoices', N'DEFAULT', CAST(N'delayed' AS varbinary(max)));

BEGIN DIALOG @dialog FROM SERVICE [//Web] TO SERVICE '//Invoices' WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @dialog (N'unread');

ALTER QUEUE dbo.Hooks WITH STATUS = OFF;
BEGIN DIALOG @dialog FROM SERVICE [//Web] TO SERVICE '//Hooks' WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @dialog (N'pending');
