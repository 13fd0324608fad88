-- A team with a paused job queue, a member of each role, and a message in every place. TEAM stands for its name.
CREATE QUEUE dbo.TEAM;
CREATE QUEUE dbo.TEAM_web;
CREATE SERVICE TEAM ON QUEUE dbo.TEAM ([DEFAULT]);
CREATE SERVICE TEAM_web ON QUEUE dbo.TEAM_web;
CREATE SERVICE [//TEAM/service] ON QUEUE dbo.TEAM ([DEFAULT]);
CREATE SERVICE [//TEAM/client] ON QUEUE dbo.TEAM_web;
ALTER ROLE ssbroker_consumer ADD MEMBER TEAM_consumer;
ALTER ROLE ssbroker_sender ADD MEMBER TEAM_sender;
ALTER ROLE ssbroker_monitor ADD MEMBER TEAM_monitor;
GRANT RECEIVE ON dbo.TEAM TO TEAM_consumer;
GRANT RECEIVE ON dbo.TEAM_web TO TEAM_sender;
-- Without the pump, a message stays in its log.
ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);
GO
DECLARE @h uniqueidentifier, @now datetime2(3) = SYSUTCDATETIME(), @later datetime2(3) = '2100-01-01', @queue nvarchar(99) = N'[dbo].[TEAM]';
INSERT ssbroker.job_queues (queue_name, paused, consumer_seen, keep_seconds) VALUES (@queue, @now, @now, 86400);
EXEC ssbroker.schedule @from = N'TEAM_web', @to = N'TEAM', @name = N'yearly', @text = N'TEAM-secret sale recurring', @cron = N'0 0 29 2 *';
EXEC ssbroker.schedule @from = N'TEAM_web', @to = N'TEAM', @name = N'reminder', @text = N'TEAM-secret sale reminder', @after_seconds = 86400;
EXEC ssbroker.send @from = N'TEAM_web', @to = N'TEAM', @text = N'TEAM-secret sale delayed', @after_seconds = 86400;
INSERT ssbroker.delayed_messages (due, from_service_name, to_service_name, message_type_name, message_body)
VALUES (@later, N'TEAM_web', N'TEAM', N'DEFAULT', CAST(N'TEAM-secret sale library' AS varbinary(99)));
EXEC ssbroker.send @from = N'TEAM_web', @to = N'TEAM', @text = N'TEAM-secret in the log', @key = N'key';
BEGIN DIALOG @h FROM SERVICE TEAM_web TO SERVICE 'nowhere' WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @h (N'TEAM-secret pending');
INSERT ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason, message_body)
VALUES (@now, N'TEAM_web', N'TEAM', N'DEFAULT', N'DEFAULT', N'TEAM-secret error', CAST(N'TEAM-secret unsent' AS varbinary(99)));
BEGIN DIALOG @h FROM SERVICE TEAM_web TO SERVICE 'TEAM' WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @h (N'TEAM-secret sale backlog');
INSERT ssbroker.retries
VALUES (@queue, @later, 1, 0, N'TEAM-secret error', NEWID(), NEWID(), 0, N'TEAM', N'DEFAULT', N'DEFAULT', N'N', NULL, 5,
    CAST(N'TEAM-secret sale retry' AS varbinary(99)));
INSERT ssbroker.work_items (queue_name, stored, due, attempts, lost_leases, last_reason, conversation_group_id, conversation_handle,
    message_sequence_number, service_name, service_contract_name, message_type_name, validation, priority, message_body)
VALUES (@queue, @now, @later, 1, 0, N'TEAM-secret error', NEWID(), NEWID(), 0, N'TEAM', N'DEFAULT', N'DEFAULT', N'N', 5,
    CAST(N'TEAM-secret sale job' AS varbinary(99)));
INSERT ssbroker.finished_jobs (id, queue_name, finished, stored, attempts, service_name, message_type_name, conversation_handle,
    message_sequence_number, body_length, message_body)
VALUES (77, @queue, @now, @now, 1, N'TEAM', N'DEFAULT', NEWID(), 0, 0, CAST(N'TEAM-secret finished' AS varbinary(99)));
INSERT ssbroker.dead_letters
VALUES (@now, @queue, N'TEAM', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1, N'refused', N'TEAM-secret error',
        CAST(N'TEAM-secret dead' AS varbinary(99))),
    (@now, @queue, N'TEAM', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1, N'requeued', N'TEAM-secret error',
        CAST(N'TEAM-secret sale requeued' AS varbinary(99)));
