-- Removes ssbroker's objects, in the order that the server enforces. Running it again does nothing.
--
-- Every application in this database shares the tables of the schema ssbroker. If what the script would drop holds
-- messages, the script reports their number and removes nothing. Stop all senders and readers first. It is one batch, so that no
-- client continues after that error.
DECLARE @delete_messages bit = 0; -- Set it to 1 to delete the messages too.
-- Without the pump, the trigger of a watch would fail every write to its table.
IF OBJECT_ID(N'ssbroker_internal.watches', N'U') IS NOT NULL
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[watches])
        THROW 50000, N'This database has watches. Remove them first with `ssbroker watch remove`.', 1;
DECLARE @messages bigint = 0;
-- The example of scripts 02 and 03.
SET @messages = (SELECT COUNT_BIG(*) FROM sys.transmission_queue
    WHERE from_service_name LIKE N'//ssbroker/digest/%' AND is_end_of_dialog = 0 AND is_conversation_error = 0);
IF OBJECT_ID(N'dbo.DigestQueue', N'SQ') IS NOT NULL
    SELECT @messages += COUNT_BIG(*) FROM [dbo].[DigestQueue] WHERE message_type_name LIKE N'//ssbroker/digest/%';
IF OBJECT_ID(N'dbo.DigestReplyQueue', N'SQ') IS NOT NULL
    SELECT @messages += COUNT_BIG(*) FROM [dbo].[DigestReplyQueue] WHERE message_type_name LIKE N'//ssbroker/digest/%';
-- End of the example.
IF OBJECT_ID(N'ssbroker.dead_letters', N'U') IS NOT NULL
    SELECT @messages += COUNT_BIG(*) FROM [ssbroker].[dead_letters];
IF OBJECT_ID(N'ssbroker.unsent', N'U') IS NOT NULL
    SELECT @messages += COUNT_BIG(*) FROM [ssbroker].[unsent];
IF OBJECT_ID(N'ssbroker.delayed_messages', N'U') IS NOT NULL
    SELECT @messages += COUNT_BIG(*) FROM [ssbroker].[delayed_messages];
IF OBJECT_ID(N'ssbroker.waiter_messages', N'U') IS NOT NULL
    SELECT @messages += COUNT_BIG(*) FROM [ssbroker].[waiter_messages];
IF OBJECT_ID(N'ssbroker.retries', N'U') IS NOT NULL
    SELECT @messages += COUNT_BIG(*) FROM [ssbroker].[retries];
IF OBJECT_ID(N'ssbroker.work_items', N'U') IS NOT NULL
    SELECT @messages += COUNT_BIG(*) FROM [ssbroker].[work_items];
IF OBJECT_ID(N'ssbroker_internal.outgoing', N'U') IS NOT NULL
    SELECT @messages += COUNT_BIG(*) FROM [ssbroker_internal].[outgoing];
IF OBJECT_ID(N'ssbroker_internal.scheduled', N'U') IS NOT NULL
    SELECT @messages += COUNT_BIG(*) FROM [ssbroker_internal].[scheduled];
IF OBJECT_ID(N'ssbroker_internal.schedules', N'U') IS NOT NULL
    SELECT @messages += COUNT_BIG(*) FROM [ssbroker_internal].[schedules];
IF @messages > 0 AND @delete_messages = 0
BEGIN
    DECLARE @error nvarchar(200) = CONCAT(N'The teardown would delete ', @messages,
        N' messages. Handle them first, or set @delete_messages = 1 in this script.');
    THROW 50000, @error, 1;
END;
-- The example of scripts 02 and 03.
IF EXISTS (SELECT 1 FROM sys.event_notifications WHERE name = N'DigestQueueActivation')
    DROP EVENT NOTIFICATION [DigestQueueActivation] ON QUEUE [dbo].[DigestQueue];
IF EXISTS (SELECT 1 FROM sys.event_notifications WHERE name = N'DigestQueueDisabled')
    DROP EVENT NOTIFICATION [DigestQueueDisabled] ON QUEUE [dbo].[DigestQueue];
IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//ssbroker/Notifications') DROP SERVICE [//ssbroker/Notifications];
IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//ssbroker/digest/Client') DROP SERVICE [//ssbroker/digest/Client];
IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//ssbroker/digest/Service') DROP SERVICE [//ssbroker/digest/Service];
IF EXISTS (SELECT 1 FROM sys.service_queues WHERE name = N'NotificationQueue') DROP QUEUE [dbo].[NotificationQueue];
IF EXISTS (SELECT 1 FROM sys.service_queues WHERE name = N'DigestReplyQueue') DROP QUEUE [dbo].[DigestReplyQueue];
IF EXISTS (SELECT 1 FROM sys.service_queues WHERE name = N'DigestQueue') DROP QUEUE [dbo].[DigestQueue];
IF EXISTS (SELECT 1 FROM sys.service_contracts WHERE name = N'//ssbroker/digest/Contract')
    DROP CONTRACT [//ssbroker/digest/Contract];
IF EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = N'//ssbroker/digest/Request')
    DROP MESSAGE TYPE [//ssbroker/digest/Request];
IF EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = N'//ssbroker/digest/Reply')
    DROP MESSAGE TYPE [//ssbroker/digest/Reply];
IF EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = N'//ssbroker/EndOfStream')
    DROP MESSAGE TYPE [//ssbroker/EndOfStream];
-- End of the example.
DROP TRIGGER IF EXISTS [ssbroker].[delayed_messages_wake_pump];
DROP PROCEDURE IF EXISTS [ssbroker].[send], [ssbroker].[wake_pump], [ssbroker].[resume_watches], [ssbroker].[pump_state],
    [ssbroker].[watch_states], [ssbroker].[pending_messages], [ssbroker].[count_pending], [ssbroker].[is_shared_dialog],
    [ssbroker].[schedule], [ssbroker].[unschedule], [ssbroker].[set_jobs], [ssbroker].[incoming_jobs], [ssbroker].[set_target];
DROP VIEW IF EXISTS [ssbroker].[schedules];
DROP VIEW IF EXISTS [ssbroker].[job_counts];
DROP FUNCTION IF EXISTS [ssbroker].[next_run];
DROP SECURITY POLICY IF EXISTS [ssbroker].[dead_letters_by_queue];
DROP SECURITY POLICY IF EXISTS [ssbroker].[retries_by_queue];
DROP SECURITY POLICY IF EXISTS [ssbroker].[work_items_by_queue];
DROP SECURITY POLICY IF EXISTS [ssbroker].[job_queues_by_queue];
DROP SECURITY POLICY IF EXISTS [ssbroker].[finished_jobs_by_queue];
DROP SECURITY POLICY IF EXISTS [ssbroker].[handled_messages_by_queue];
DROP FUNCTION IF EXISTS [ssbroker].[is_own_queue];
DROP PROCEDURE IF EXISTS [ssbroker].[change_lease];
DROP USER IF EXISTS [ssbroker_leases];
IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//ssbroker/pump') DROP SERVICE [//ssbroker/pump];
-- Everything in the pump's schema: its queue first, and the sequence and the type after the objects that use them.
DECLARE @drop nvarchar(400);
WHILE SCHEMA_ID(N'ssbroker_internal') IS NOT NULL
BEGIN
    SET @drop = N'DROP TYPE IF EXISTS [ssbroker_internal].[log_rows]; DROP SCHEMA [ssbroker_internal];';
    SELECT TOP (1) @drop = CONCAT(N'DROP ', k.word, N' [ssbroker_internal].', QUOTENAME(o.name), N';')
    FROM sys.objects AS o JOIN (VALUES (1, 'SQ', N'QUEUE'), (2, 'P', N'PROCEDURE'), (3, 'FN', N'FUNCTION'), (3, 'IF', N'FUNCTION'),
        (4, 'V', N'VIEW'), (5, 'U', N'TABLE'), (6, 'SO', N'SEQUENCE')) AS k (position, type, word) ON k.type = o.type COLLATE DATABASE_DEFAULT
    WHERE o.schema_id = SCHEMA_ID(N'ssbroker_internal') ORDER BY k.position;
    BEGIN TRY EXEC (@drop); END TRY BEGIN CATCH THROW; END CATCH;
END;
DROP SCHEMA IF EXISTS [ssbroker_watch];
DROP USER IF EXISTS [ssbroker_pump];
-- A role can be dropped only without members. Those of ssbroker_capture are the users of watches.
DECLARE @members nvarchar(max) = N'';
SELECT @members += CASE USER_NAME(role_principal_id) WHEN N'ssbroker_capture' THEN N'DROP USER '
    ELSE N'ALTER ROLE ' + QUOTENAME(USER_NAME(role_principal_id)) + N' DROP MEMBER ' END + QUOTENAME(USER_NAME(member_principal_id)) + N';'
FROM sys.database_role_members
WHERE USER_NAME(role_principal_id) IN (N'ssbroker_capture', N'ssbroker_sender', N'ssbroker_consumer', N'ssbroker_monitor');
EXEC (@members);
DROP ROLE IF EXISTS [ssbroker_capture];
DROP ROLE IF EXISTS [ssbroker_sender];
DROP ROLE IF EXISTS [ssbroker_consumer];
DROP ROLE IF EXISTS [ssbroker_monitor];
IF OBJECT_ID(N'ssbroker.attempts', N'U') IS NOT NULL DROP TABLE [ssbroker].[attempts];
IF OBJECT_ID(N'ssbroker.dead_letters', N'U') IS NOT NULL DROP TABLE [ssbroker].[dead_letters];
IF OBJECT_ID(N'ssbroker.pool_dialogs', N'U') IS NOT NULL DROP TABLE [ssbroker].[pool_dialogs];
IF OBJECT_ID(N'ssbroker.unsent', N'U') IS NOT NULL DROP TABLE [ssbroker].[unsent];
IF OBJECT_ID(N'ssbroker.sent_messages', N'U') IS NOT NULL DROP TABLE [ssbroker].[sent_messages];
IF OBJECT_ID(N'ssbroker.delayed_messages', N'U') IS NOT NULL DROP TABLE [ssbroker].[delayed_messages];
IF OBJECT_ID(N'ssbroker.waiter_messages', N'U') IS NOT NULL DROP TABLE [ssbroker].[waiter_messages];
IF OBJECT_ID(N'ssbroker.waiters', N'U') IS NOT NULL DROP TABLE [ssbroker].[waiters];
IF OBJECT_ID(N'ssbroker.retries', N'U') IS NOT NULL DROP TABLE [ssbroker].[retries];
IF OBJECT_ID(N'ssbroker.work_items', N'U') IS NOT NULL DROP TABLE [ssbroker].[work_items];
IF OBJECT_ID(N'ssbroker.job_queues', N'U') IS NOT NULL DROP TABLE [ssbroker].[job_queues];
IF OBJECT_ID(N'ssbroker.finished_jobs', N'U') IS NOT NULL DROP TABLE [ssbroker].[finished_jobs];
IF OBJECT_ID(N'ssbroker.handled_messages', N'U') IS NOT NULL DROP TABLE [ssbroker].[handled_messages];
IF OBJECT_ID(N'ssbroker.runs', N'U') IS NOT NULL DROP TABLE [ssbroker].[runs];
IF OBJECT_ID(N'ssbroker.leases', N'U') IS NOT NULL DROP TABLE [ssbroker].[leases];
IF NOT EXISTS (SELECT 1 FROM sys.objects WHERE schema_id = SCHEMA_ID(N'ssbroker')) DROP SCHEMA IF EXISTS [ssbroker];
GO
