-- The roles ssbroker_sender, ssbroker_consumer and ssbroker_monitor, with permissions on those of ssbroker's objects
-- that exist.
--
-- Run it as a member of db_owner, after the other scripts and again whenever you have added one. Needs SQL Server 2016
-- SP1 or later. A member still needs RECEIVE on its own queue. That permission also decides which services it can send
-- from, and which rows of the shared tables it sees.
IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0
BEGIN
    RAISERROR(N'Run sql/18-roles.sql as a member of db_owner.', 16, 1);
    SET NOEXEC ON;
END;
GO
IF EXISTS (
    SELECT 1
    FROM sys.database_principals
    WHERE name IN (N'ssbroker_sender', N'ssbroker_consumer', N'ssbroker_monitor') AND type <> 'R')
    THROW 50000, N'A user has the name ssbroker_sender, ssbroker_consumer or ssbroker_monitor. Rename it first.', 1;
IF DATABASE_PRINCIPAL_ID(N'ssbroker_sender') IS NULL CREATE ROLE [ssbroker_sender] AUTHORIZATION [dbo];
IF DATABASE_PRINCIPAL_ID(N'ssbroker_consumer') IS NULL CREATE ROLE [ssbroker_consumer] AUTHORIZATION [dbo];
IF DATABASE_PRINCIPAL_ID(N'ssbroker_monitor') IS NULL CREATE ROLE [ssbroker_monitor] AUTHORIZATION [dbo];
IF SCHEMA_ID(N'ssbroker') IS NULL EXEC (N'CREATE SCHEMA [ssbroker] AUTHORIZATION [dbo]');

-- The statements that the end of this batch runs.
DECLARE @steps TABLE (position int IDENTITY(1, 1) NOT NULL, step nvarchar(max) NOT NULL);

-- Before version 5 the predicate had OR instead of CASE. Its policies are bound to it, so they are replaced with it. It
-- stays if a user has disabled or extended one of them, or uses it in another policy.
DECLARE @bound TABLE (id int NOT NULL, name sysname NOT NULL, is_original int NOT NULL);
INSERT INTO @bound
SELECT y.object_id, y.name,
    MIN(CASE
        WHEN y.is_enabled = 1
            AND OBJECT_SCHEMA_NAME(p.target_object_id) = N'ssbroker'
            AND y.object_id = OBJECT_ID(N'ssbroker.' + OBJECT_NAME(p.target_object_id) + N'_by_queue')
            AND CHARINDEX(N'is_own_queue', p.predicate_definition) > 0
            THEN 1
        ELSE 0
        END)
FROM sys.security_policies AS y
JOIN sys.security_predicates AS p ON p.object_id = y.object_id
GROUP BY y.object_id, y.name
HAVING MAX(CHARINDEX(N'is_own_queue', p.predicate_definition)) > 0;

DECLARE @replaces bit = 0;
IF NOT EXISTS (SELECT 1 FROM @bound WHERE is_original = 0) AND EXISTS (
    SELECT 1
    FROM sys.sql_modules
    WHERE object_id = OBJECT_ID(N'ssbroker.is_own_queue') AND CHARINDEX(N'= 0 OR HAS_PERMS_BY_NAME', definition) > 0)
BEGIN
    SET @replaces = 1;
    INSERT INTO @steps (step)
    SELECT N'DROP SECURITY POLICY [ssbroker].' + QUOTENAME(name) + N';'
    FROM @bound;
    INSERT INTO @steps (step)
    VALUES (N'DROP FUNCTION [ssbroker].[is_own_queue];');
END;

-- A row in these tables is a message that a worker will handle, or skip. So a member of ssbroker_consumer sees and
-- writes only the rows of its own queues. Row-level security has no effect on any other user. HAS_PERMS_BY_NAME waits
-- while the queue is being altered, and only CASE ensures that it is not called for those users.
DECLARE @predicate nvarchar(max) = N'CREATE FUNCTION [ssbroker].[is_own_queue] (@queue nvarchar(300))
    RETURNS TABLE WITH SCHEMABINDING AS RETURN
    SELECT 1 AS is_allowed
    WHERE CASE WHEN IS_MEMBER(N''ssbroker_consumer'') = 1 '
    + N'THEN HAS_PERMS_BY_NAME(@queue, N''OBJECT'', N''RECEIVE'') ELSE 1 END = 1;';
IF @replaces = 1 OR OBJECT_ID(N'ssbroker.is_own_queue') IS NULL INSERT INTO @steps (step) VALUES (@predicate);

INSERT INTO @steps (step)
SELECT CONCAT(N'CREATE SECURITY POLICY [ssbroker].[', name, N'_by_queue]
    ADD FILTER PREDICATE [ssbroker].[is_own_queue](queue_name) ON [ssbroker].[', name, N'],
    ADD BLOCK PREDICATE [ssbroker].[is_own_queue](queue_name) ON [ssbroker].[', name, N'];')
FROM (VALUES
    (N'dead_letters'), (N'retries'), (N'work_items'), (N'job_queues'), (N'finished_jobs'), (N'dead_jobs'),
    (N'handled_messages')
) AS shared (name)
WHERE OBJECT_ID(N'ssbroker.' + name, N'U') IS NOT NULL
    AND NOT EXISTS (
        SELECT 1
        FROM sys.security_predicates
        WHERE target_object_id = OBJECT_ID(N'ssbroker.' + name)
            AND object_id NOT IN (SELECT id FROM @bound WHERE @replaces = 1));

-- The error of an attempt can quote its message. Older programs name no queue there, so every member can use their
-- rows.
IF COL_LENGTH(N'ssbroker.attempts', N'queue_id') IS NOT NULL
BEGIN
    IF OBJECT_ID(N'ssbroker.is_own_attempt') IS NULL
        INSERT INTO @steps (step)
        VALUES (N'CREATE FUNCTION [ssbroker].[is_own_attempt] (@queue int)
            RETURNS TABLE WITH SCHEMABINDING AS RETURN
            SELECT 1 AS is_allowed
            WHERE CASE WHEN @queue IS NOT NULL AND IS_MEMBER(N''ssbroker_consumer'') = 1
                THEN HAS_PERMS_BY_NAME('
                    + N'QUOTENAME(OBJECT_SCHEMA_NAME(@queue)) + N''.'' + QUOTENAME(OBJECT_NAME(@queue)), '
                    + N'N''OBJECT'', N''RECEIVE'')
                ELSE 1 END = 1;');
    IF NOT EXISTS (SELECT 1 FROM sys.security_predicates WHERE target_object_id = OBJECT_ID(N'ssbroker.attempts'))
        INSERT INTO @steps (step)
        VALUES (N'CREATE SECURITY POLICY [ssbroker].[attempts_by_queue]
            ADD FILTER PREDICATE [ssbroker].[is_own_attempt](queue_id) ON [ssbroker].[attempts],
            ADD BLOCK PREDICATE [ssbroker].[is_own_attempt](queue_id) ON [ssbroker].[attempts];');
END;

-- A grant would replace a denial, so a role gets nothing on an object on which an administrator has denied it
-- something.
INSERT INTO @steps (step)
SELECT CONCAT(N'GRANT ', permission, N' ON ', object, N' TO [ssbroker_', role, N'];')
FROM (VALUES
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
    (N'sender', N'ssbroker.any_pending', N'EXECUTE'),
    (N'sender', N'ssbroker.pending_messages', N'EXECUTE'),
    (N'sender', N'ssbroker.is_shared_dialog', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.check_sharing', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.read_rule', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.adopt_separate', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.count_undelivered', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.count_unsent', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.learn_from_pool', N'EXECUTE'),
    (N'sender', N'ssbroker_internal.announce_end', N'EXECUTE'),
    (N'sender', N'ssbroker.unsent', N'INSERT'),
    (N'sender', N'ssbroker.rejections', N'SELECT'),
    (N'sender', N'ssbroker.delayed_messages', N'INSERT'),
    (N'sender', N'ssbroker.sent_messages', N'SELECT, INSERT, DELETE'),
    (N'sender', N'ssbroker.waiters', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'sender', N'ssbroker.waiter_messages', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.count_pending', N'EXECUTE'),
    (N'consumer', N'ssbroker.any_pending', N'EXECUTE'),
    (N'consumer', N'ssbroker.pending_messages', N'EXECUTE'),
    (N'consumer', N'ssbroker.is_shared_dialog', N'EXECUTE'),
    (N'consumer', N'ssbroker_internal.check_sharing', N'EXECUTE'),
    (N'consumer', N'ssbroker_internal.record_reader', N'EXECUTE'),
    (N'consumer', N'ssbroker_internal.note_reading', N'EXECUTE'),
    (N'consumer', N'ssbroker_internal.learn_from_pool', N'EXECUTE'),
    (N'consumer', N'ssbroker_internal.announce_end', N'EXECUTE'),
    (N'consumer', N'ssbroker.resume_watches', N'EXECUTE'),
    (N'consumer', N'ssbroker.watch_states', N'EXECUTE'),
    (N'consumer', N'ssbroker.unsent', N'INSERT'),
    (N'consumer', N'ssbroker.rejections', N'SELECT'),
    (N'consumer', N'ssbroker.attempts', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.dead_letters', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.retries', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.work_items', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.job_queues', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.finished_jobs', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.dead_jobs', N'SELECT, INSERT, UPDATE, DELETE'),
    (N'consumer', N'ssbroker.job_counts', N'SELECT'),
    (N'consumer', N'ssbroker.set_jobs', N'EXECUTE'),
    (N'consumer', N'ssbroker.incoming_jobs', N'EXECUTE'),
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
) AS grants (role, object, permission)
WHERE OBJECT_ID(object) IS NOT NULL
    AND NOT EXISTS (
        SELECT 1
        FROM sys.database_permissions
        WHERE class = 1
            AND state = 'D'
            AND major_id = OBJECT_ID(object)
            AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N'ssbroker_' + role))
    -- The transaction below keeps the locks of its grants, so it repeats none.
    AND EXISTS (
        SELECT 1
        FROM (VALUES
            (N'SELECT'), (N'INSERT'), (N'UPDATE'), (N'DELETE'), (N'EXECUTE'), (N'VIEW DEFINITION')
        ) AS single (name)
        WHERE CHARINDEX(single.name, grants.permission) > 0 AND NOT EXISTS (
            SELECT 1
            FROM sys.database_permissions AS p
            WHERE p.class = 1
                AND p.major_id = OBJECT_ID(grants.object)
                AND p.minor_id = 0
                AND p.permission_name COLLATE DATABASE_DEFAULT = single.name
                AND p.grantee_principal_id = DATABASE_PRINCIPAL_ID(N'ssbroker_' + grants.role)));

INSERT INTO @steps (step)
SELECT N'GRANT VIEW DEFINITION ON [ssbroker_watch].' + QUOTENAME(name) + N' TO [ssbroker_monitor];'
FROM sys.service_queues AS q
WHERE schema_id = SCHEMA_ID(N'ssbroker_watch') AND NOT EXISTS (
    SELECT 1
    FROM sys.database_permissions
    WHERE class = 1
        AND (state = 'D' OR type = 'VW')
        AND major_id = q.object_id
        AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N'ssbroker_monitor'));

-- One transaction, so that a role never has a permission on a table without its policy.
DECLARE @sql nvarchar(max) = N'', @step nvarchar(max);
DECLARE steps CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
    SELECT step
    FROM @steps
    ORDER BY position;
OPEN steps;
WHILE 1 = 1
BEGIN
    FETCH NEXT FROM steps INTO @step;
    IF @@FETCH_STATUS <> 0 BREAK;
    SET @sql += N'EXEC (N''' + REPLACE(@step, N'''', N'''''') + N''');';
END;
DEALLOCATE steps;
EXEC (N'SET XACT_ABORT ON; SET LOCK_TIMEOUT 5000; BEGIN TRANSACTION;' + @sql + N'COMMIT;');
GO
-- Members of ssbroker_consumer renew and end their leases through this procedure. It executes as a user outside that
-- role, so the predicate does not wait for a queue that is being altered. The random lease proves that the row is the
-- caller's.
--
-- @kind is 0 to delete the row, 1 to renew its lease until @due, and 2 to release it until @due. @changed becomes 1 if
-- that was done. Otherwise @is_locked says whether the row still has the lease.
DECLARE @change_lease nvarchar(max) = N'CREATE OR ALTER PROCEDURE [ssbroker].[change_lease]
    @id bigint, @lease uniqueidentifier, @kind tinyint, @may_record bit, @changed int OUTPUT,
    @is_locked tinyint = NULL OUTPUT, @is_job bit = 1, @due datetime2(3) = NULL, @interrupted int = NULL,
    @attempts int = NULL, @lost_leases int = NULL, @postponed int = NULL, @is_excused tinyint = NULL,
    @reason nvarchar(2000) = NULL
WITH EXECUTE AS ''ssbroker_leases'' AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @schema_version char(30) = ''-- ssbroker schema version 014'';
    DECLARE @queue nvarchar(300), @now datetime2(3) = SYSUTCDATETIME();
    SELECT @queue = queue_name
    FROM [ssbroker].[work_items] WITH (UPDLOCK, ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
    WHERE id = @id AND lease = @lease;
    SET @changed = @@ROWCOUNT;

    IF @changed = 0
        SELECT @is_locked = COUNT(*)
        FROM [ssbroker].[work_items] WITH (NOLOCK, FORCESEEK)
        WHERE id = @id AND lease = @lease;
    ELSE IF @kind = 0
    BEGIN
        IF @may_record = 1 AND EXISTS (
            SELECT 1
            FROM [ssbroker].[job_queues] WITH (NOLOCK, FORCESEEK)
            WHERE queue_name = @queue AND keep_seconds IS NOT NULL)
            INSERT INTO [ssbroker].[finished_jobs] (id, queue_name, finished, started, stored, message_enqueue_time,
                attempts, host, process_id, service_name, message_type_name, conversation_handle,
                message_sequence_number, body_length, message_body)
            SELECT id, queue_name, @now, started, stored, message_enqueue_time, attempts + 1, host, process_id,
                service_name, message_type_name, conversation_handle, message_sequence_number,
                ISNULL(DATALENGTH(message_body), 0), SUBSTRING(message_body, 1, 4000)
            FROM [ssbroker].[work_items] WITH (UPDLOCK, ROWLOCK, FORCESEEK)
            WHERE id = @id AND lease = @lease;
        DELETE w
        FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
        WHERE id = @id AND lease = @lease;
    END
    ELSE IF @kind = 1 AND @is_job = 1
        UPDATE w
        SET leased_until = @due, due = @due, lost_leases = @interrupted
        FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
        WHERE id = @id AND lease = @lease;
    ELSE IF @kind = 1
        UPDATE w
        SET leased_until = @due, attempts = @interrupted
        FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
        WHERE id = @id AND lease = @lease;
    ELSE IF @is_job = 1
        UPDATE w
        SET lease = NULL,
            leased_until = NULL,
            due = @due,
            attempts = @attempts,
            last_reason = ISNULL(@reason, last_reason),
            lost_leases = @lost_leases,
            postponements = ISNULL(postponements, 0) + @postponed,
            started = NULL,
            first_failed =
                CASE WHEN @attempts > attempts OR @is_excused = 1 THEN ISNULL(first_failed, @now) ELSE first_failed END,
            first_reason = CASE WHEN attempts = 0 AND @attempts > 0 THEN @reason ELSE first_reason END
        FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
        WHERE id = @id AND lease = @lease;
    ELSE
        UPDATE w
        SET lease = NULL,
            leased_until = NULL,
            due = @due,
            attempts = @attempts,
            last_reason = ISNULL(@reason, last_reason)
        FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
        WHERE id = @id AND lease = @lease;
END;';

-- Deletes a job in its handler's transaction, with one statement unless its queue keeps a history. Unlike change_lease,
-- it waits for a locked row. Error 50901 means that the lease is lost. After error 50904, the caller has to delete the
-- row itself.
DECLARE @finish_job nvarchar(max) = N'CREATE OR ALTER PROCEDURE [ssbroker].[finish_job]
    @id bigint, @lease uniqueidentifier, @may_record bit
WITH EXECUTE AS ''ssbroker_leases'' AS
BEGIN
    SET NOCOUNT ON;
    DELETE w
    FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
    WHERE id = @id AND lease = @lease AND NOT EXISTS (
        SELECT 1
        FROM [ssbroker].[job_queues] AS q WITH (NOLOCK)
        WHERE q.queue_name = w.queue_name AND q.keep_seconds IS NOT NULL AND @may_record = 1);
    IF @@ROWCOUNT = 1
        RETURN;

    INSERT INTO [ssbroker].[finished_jobs] (
        id, queue_name, finished, started, stored, message_enqueue_time, attempts, host, process_id, service_name,
        message_type_name, conversation_handle, message_sequence_number, body_length, message_body)
    SELECT id, queue_name, SYSUTCDATETIME(), started, stored, message_enqueue_time, attempts + 1, host, process_id,
        service_name, message_type_name, conversation_handle, message_sequence_number,
        ISNULL(DATALENGTH(message_body), 0), SUBSTRING(message_body, 1, 4000)
    FROM [ssbroker].[work_items] WITH (UPDLOCK, ROWLOCK, FORCESEEK)
    WHERE id = @id AND lease = @lease;
    DELETE w
    FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
    WHERE id = @id AND lease = @lease;
    IF @@ROWCOUNT = 1
        RETURN;

    -- A policy that a user has replaced may show the row only to the caller.
    DECLARE @hidden int;
    EXECUTE AS CALLER;
    SELECT @hidden = COUNT(*)
    FROM [ssbroker].[work_items] WITH (NOLOCK, FORCESEEK)
    WHERE id = @id AND lease = @lease;
    REVERT;
    IF @hidden > 0
        THROW 50904, N''A security policy hides the job from ssbroker_leases. Run sql/18-roles.sql again.'', 1;
    THROW 50901, N''The lease is lost.'', 1;
END;';

IF EXISTS (
    SELECT 1
    FROM sys.database_principals
    WHERE name = N'ssbroker_leases' AND (type <> 'S' OR authentication_type <> 0))
    THROW 50000, N'The name ssbroker_leases belongs to a role, or to a user who can log in. Rename it first.', 1;

-- Another policy may hide the rows from that user. Without the procedures, consumers change their rows directly.
IF OBJECT_ID(N'ssbroker.work_items_by_queue') IS NULL OR OBJECT_ID(N'ssbroker.job_queues_by_queue') IS NULL
    OR OBJECT_ID(N'ssbroker.finished_jobs_by_queue') IS NULL
    DROP PROCEDURE IF EXISTS [ssbroker].[change_lease], [ssbroker].[finish_job];
-- The procedures of a later version stay.
ELSE IF NOT EXISTS (
    SELECT 1
    FROM sys.sql_modules
    WHERE object_id = OBJECT_ID(N'ssbroker.change_lease')
        AND SUBSTRING(definition, NULLIF(CHARINDEX(N'-- ssbroker schema version ', definition), 0), 30)
            > N'-- ssbroker schema version 014')
    EXEC sp_executesql N'SET XACT_ABORT ON;
        SET LOCK_TIMEOUT 5000;
        BEGIN TRANSACTION;
        IF USER_ID(N''ssbroker_leases'') IS NULL CREATE USER [ssbroker_leases] WITHOUT LOGIN;

        IF NOT EXISTS (
                SELECT 1
                FROM sys.database_permissions
                WHERE class = 1
                    AND state = ''D''
                    AND major_id = OBJECT_ID(N''ssbroker.work_items'')
                    AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N''ssbroker_leases''))
            AND 3 > (
                SELECT COUNT(*)
                FROM sys.database_permissions
                WHERE class = 1
                    AND minor_id = 0
                    AND type IN (''SL'', ''UP'', ''DL'')
                    AND major_id = OBJECT_ID(N''ssbroker.work_items'')
                    AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N''ssbroker_leases''))
            GRANT SELECT, UPDATE, DELETE ON [ssbroker].[work_items] TO [ssbroker_leases];

        IF NOT EXISTS (
            SELECT 1
            FROM sys.database_permissions
            WHERE class = 1
                AND (state = ''D'' OR type = ''SL'')
                AND major_id = OBJECT_ID(N''ssbroker.job_queues'')
                AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N''ssbroker_leases''))
            GRANT SELECT ON [ssbroker].[job_queues] TO [ssbroker_leases];

        IF NOT EXISTS (
            SELECT 1
            FROM sys.database_permissions
            WHERE class = 1
                AND (state = ''D'' OR type = ''IN'')
                AND major_id = OBJECT_ID(N''ssbroker.finished_jobs'')
                AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N''ssbroker_leases''))
            GRANT INSERT ON [ssbroker].[finished_jobs] TO [ssbroker_leases];

        EXEC (@change_lease);
        EXEC (@finish_job);

        IF NOT EXISTS (
            SELECT 1
            FROM sys.database_permissions
            WHERE class = 1
                AND state = ''D''
                AND major_id = OBJECT_ID(N''ssbroker.change_lease'')
                AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N''ssbroker_consumer''))
            GRANT EXECUTE ON [ssbroker].[change_lease] TO [ssbroker_consumer];

        IF NOT EXISTS (
            SELECT 1
            FROM sys.database_permissions
            WHERE class = 1
                AND state = ''D''
                AND major_id = OBJECT_ID(N''ssbroker.finish_job'')
                AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N''ssbroker_consumer''))
            GRANT EXECUTE ON [ssbroker].[finish_job] TO [ssbroker_consumer];
        COMMIT;',
        N'@change_lease nvarchar(max), @finish_job nvarchar(max)', @change_lease, @finish_job;
GO
SET NOEXEC OFF;
GO
