-- The roles ssbroker_sender, ssbroker_consumer and ssbroker_monitor, with permissions on those of ssbroker's objects that exist.
--
-- Run it as a member of db_owner, after the other scripts and again whenever you have added one. Needs SQL Server 2016 SP1 or later.
-- A member still needs RECEIVE on its own queue. That permission also decides which services it can send from, and which rows of
-- the shared tables it sees.
IF EXISTS (SELECT 1 FROM sys.database_principals
    WHERE name IN (N'ssbroker_sender', N'ssbroker_consumer', N'ssbroker_monitor') AND type <> 'R')
    THROW 50000, N'A user has the name ssbroker_sender, ssbroker_consumer or ssbroker_monitor. Rename it first.', 1;
IF DATABASE_PRINCIPAL_ID(N'ssbroker_sender') IS NULL CREATE ROLE [ssbroker_sender] AUTHORIZATION [dbo];
IF DATABASE_PRINCIPAL_ID(N'ssbroker_consumer') IS NULL CREATE ROLE [ssbroker_consumer] AUTHORIZATION [dbo];
IF DATABASE_PRINCIPAL_ID(N'ssbroker_monitor') IS NULL CREATE ROLE [ssbroker_monitor] AUTHORIZATION [dbo];
IF SCHEMA_ID(N'ssbroker') IS NULL EXEC (N'CREATE SCHEMA [ssbroker] AUTHORIZATION [dbo]');

-- A row in these tables is a message that a worker will handle, or skip. So a member of ssbroker_consumer sees and writes only the
-- rows of its own queues. Row-level security has no effect on any other user.
IF OBJECT_ID(N'ssbroker.is_own_queue') IS NULL
    EXEC (N'CREATE FUNCTION [ssbroker].[is_own_queue] (@queue nvarchar(300)) RETURNS TABLE WITH SCHEMABINDING AS RETURN
        SELECT 1 AS is_allowed
        WHERE ISNULL(IS_MEMBER(N''ssbroker_consumer''), 0) = 0 OR HAS_PERMS_BY_NAME(@queue, N''OBJECT'', N''RECEIVE'') = 1;');
-- One transaction, so that a role never has a permission on a table without its policy.
DECLARE @sql nvarchar(max) = N'SET XACT_ABORT ON; SET LOCK_TIMEOUT 5000; BEGIN TRANSACTION;';
SELECT @sql += CONCAT(N'EXEC (N''CREATE SECURITY POLICY [ssbroker].[', name, N'_by_queue]
    ADD FILTER PREDICATE [ssbroker].[is_own_queue](queue_name) ON [ssbroker].[', name, N'],
    ADD BLOCK PREDICATE [ssbroker].[is_own_queue](queue_name) ON [ssbroker].[', name, N'];'');')
FROM (VALUES (N'dead_letters'), (N'retries'), (N'work_items'), (N'job_queues'), (N'finished_jobs'), (N'handled_messages')) AS shared (name)
WHERE OBJECT_ID(N'ssbroker.' + name, N'U') IS NOT NULL
    AND NOT EXISTS (SELECT 1 FROM sys.security_predicates WHERE target_object_id = OBJECT_ID(N'ssbroker.' + name));

SELECT @sql += CONCAT(N'GRANT ', permission, N' ON ', object, N' TO [ssbroker_', role, N'];') FROM (VALUES
    (N'sender', N'ssbroker.send', N'EXECUTE'),
    (N'sender', N'ssbroker.schedule', N'EXECUTE'),
    (N'sender', N'ssbroker.unschedule', N'EXECUTE'),
    (N'sender', N'ssbroker.next_run', N'EXECUTE'),
    (N'sender', N'ssbroker.schedules', N'SELECT'),
    (N'sender', N'ssbroker_internal.describe_schedule', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.change_schedule', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.list_unnamed', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.change_unnamed', N'EXECUTE'),
    (N'sender', N'ssbroker.count_pending', N'EXECUTE'),
    (N'sender', N'ssbroker.pending_messages', N'EXECUTE'),
    (N'sender', N'ssbroker.is_shared_dialog', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.read_target', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.adopt_separate', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.count_undelivered', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.learn_from_pool', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.announce_end', N'EXECUTE'),
    (N'sender', N'ssbroker.unsent', N'INSERT'),
    (N'sender', N'ssbroker.delayed_messages', N'INSERT'),
    (N'sender', N'ssbroker.sent_messages', N'SELECT, INSERT, DELETE'),
    (N'sender', N'ssbroker.pool_dialogs', N'SELECT, INSERT, UPDATE'),
    (N'sender', N'ssbroker.waiters', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'sender', N'ssbroker.waiter_messages', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.count_pending', N'EXECUTE'),
    (N'consumer', N'ssbroker.pending_messages', N'EXECUTE'),
    (N'consumer', N'ssbroker.is_shared_dialog', N'EXECUTE'),
    (N'consumer', N'ssbroker_internal.learn_from_pool', N'EXECUTE'),
    (N'consumer', N'ssbroker_internal.announce_end', N'EXECUTE'),
    (N'consumer', N'ssbroker.resume_watches', N'EXECUTE'),
    (N'consumer', N'ssbroker.watch_states', N'EXECUTE'),
    (N'consumer', N'ssbroker.unsent', N'INSERT'),
    (N'consumer', N'ssbroker.attempts', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.dead_letters', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.retries', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.work_items', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.job_queues', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.finished_jobs', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.job_counts', N'SELECT'),
    (N'consumer', N'ssbroker.set_jobs', N'EXECUTE'),
    (N'consumer', N'ssbroker.handled_messages', N'SELECT, INSERT, DELETE'),
    (N'monitor', N'ssbroker.pump_state', N'EXECUTE'),
    (N'monitor', N'ssbroker_internal.target_state', N'EXECUTE'),
    (N'monitor', N'ssbroker_internal.dead_letter_state', N'EXECUTE'),
    (N'monitor', N'ssbroker.watch_states', N'EXECUTE'),
    (N'monitor', N'ssbroker.next_run', N'EXECUTE'),
    (N'monitor', N'ssbroker.schedules', N'SELECT'),
    (N'monitor', N'ssbroker_internal.describe_schedule', N'EXECUTE'),
    (N'monitor', N'ssbroker.job_counts', N'SELECT'),
    (N'monitor', N'ssbroker.work_items', N'VIEW DEFINITION'),
    (N'monitor', N'ssbroker.job_queues', N'VIEW DEFINITION'),
    (N'monitor', N'ssbroker.dead_letters', N'VIEW DEFINITION'),
    (N'monitor', N'ssbroker.unsent', N'VIEW DEFINITION'),
    (N'monitor', N'ssbroker_internal.pump_queue', N'VIEW DEFINITION')
) AS grants (role, object, permission) WHERE OBJECT_ID(object) IS NOT NULL;
SELECT @sql += N'GRANT VIEW DEFINITION ON [ssbroker_watch].' + QUOTENAME(name) + N' TO [ssbroker_monitor];'
FROM sys.service_queues WHERE schema_id = SCHEMA_ID(N'ssbroker_watch');
EXEC (@sql + N'COMMIT;');
GO
