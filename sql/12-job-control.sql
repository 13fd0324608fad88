-- The settings and the history of jobs: a pause, limits across replicas, and the jobs that have finished.
--
-- Run it after 11-work-items.sql, as a member of db_owner, and then 18-roles.sql if you use the roles. A consumer needs
-- SELECT, INSERT, UPDATE and DELETE on its tables, and the tools need SELECT on job_counts. Whoever has a permission on
-- work_items when one of these objects is created gets it there too.
--
-- Other statements queue up behind a change that waits for a table, so the script waits five seconds at most for a
-- lock. After error 1222, run it again.
SET LOCK_TIMEOUT 5000;

-- The script does nothing where a later version has run, so that a rollback of your program keeps the newer objects.
IF EXISTS (
    SELECT 1
    FROM sys.sql_modules
    WHERE object_id = OBJECT_ID(N'ssbroker.set_jobs')
        AND SUBSTRING(definition, NULLIF(CHARINDEX(N'-- ssbroker schema version ', definition), 0), 30)
            > N'-- ssbroker schema version 014')
BEGIN
    PRINT N'Skipped sql/12-job-control.sql, because the database has a later version of its objects.';
    SET NOEXEC ON;
END;

IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0
BEGIN
    RAISERROR(N'Run sql/12-job-control.sql as a member of db_owner.', 16, 1);
    SET NOEXEC ON;
END;
GO
IF COL_LENGTH(N'ssbroker.work_items', N'postponements') IS NULL
    THROW 50000, N'sql/12-job-control.sql needs the current ssbroker.work_items. Run sql/11-work-items.sql first.', 1;

-- The permissions on work_items, for the objects that this batch creates. The roles get theirs together with a security
-- policy.
DECLARE @grants nvarchar(max) = N'', @grant nvarchar(max);
DECLARE copied_permissions CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
    SELECT CONCAT(CASE p.state WHEN 'D' THEN N'DENY ' ELSE N'GRANT ' END, new.permission, N' ON ', new.object, N' TO ',
        QUOTENAME(USER_NAME(p.grantee_principal_id)), N';')
    FROM (VALUES
        (N'SELECT', N'SELECT', N'ssbroker.job_queues'),
        (N'INSERT', N'INSERT', N'ssbroker.job_queues'),
        (N'UPDATE', N'UPDATE', N'ssbroker.job_queues'),
        (N'DELETE', N'DELETE', N'ssbroker.job_queues'),
        (N'CONTROL', N'CONTROL', N'ssbroker.job_queues'),
        (N'SELECT', N'SELECT', N'ssbroker.finished_jobs'),
        (N'INSERT', N'INSERT', N'ssbroker.finished_jobs'),
        (N'UPDATE', N'UPDATE', N'ssbroker.finished_jobs'),
        (N'DELETE', N'DELETE', N'ssbroker.finished_jobs'),
        (N'CONTROL', N'CONTROL', N'ssbroker.finished_jobs'),
        (N'SELECT', N'SELECT', N'ssbroker.dead_jobs'),
        (N'INSERT', N'INSERT', N'ssbroker.dead_jobs'),
        (N'UPDATE', N'UPDATE', N'ssbroker.dead_jobs'),
        (N'DELETE', N'DELETE', N'ssbroker.dead_jobs'),
        (N'CONTROL', N'CONTROL', N'ssbroker.dead_jobs'),
        (N'SELECT', N'SELECT', N'ssbroker.job_counts'),
        (N'UPDATE', N'EXECUTE', N'ssbroker.set_jobs')
    ) AS new (original, permission, object)
    JOIN sys.database_permissions AS p ON p.permission_name COLLATE DATABASE_DEFAULT = new.original
    -- A grant on a column is not copied. A denial on a column may protect the bodies, so it covers the whole object.
    WHERE p.class = 1
        AND p.major_id = OBJECT_ID(N'ssbroker.work_items')
        AND USER_NAME(p.grantee_principal_id) NOT IN (N'ssbroker_consumer', N'ssbroker_leases')
        AND OBJECT_ID(new.object) IS NULL
        AND (p.state = 'D'
            OR p.minor_id = 0 AND NOT EXISTS (
                SELECT 1
                FROM sys.database_permissions AS d
                WHERE d.class = 1
                    AND d.major_id = p.major_id
                    AND d.grantee_principal_id = p.grantee_principal_id
                    AND d.type = p.type
                    AND d.state = 'D'));
OPEN copied_permissions;
WHILE 1 = 1
BEGIN
    FETCH NEXT FROM copied_permissions INTO @grant;
    IF @@FETCH_STATUS <> 0 BREAK;
    SET @grants += @grant;
END;
DEALLOCATE copied_permissions;

-- One transaction, so that no object exists without its permissions.
BEGIN TRY
    BEGIN TRANSACTION;
    -- One row for each queue that has settings or has had a consumer of jobs. NULL means that a setting is off. At most
    -- rate_count jobs start in rate_seconds: `tokens` is how many could start at the time `refilled`. A consumer of
    -- jobs renews consumer_seen every ten seconds, and an ordered consumer clears it.
    IF OBJECT_ID(N'ssbroker.job_queues', N'U') IS NULL
        CREATE TABLE [ssbroker].[job_queues] (
            queue_name nvarchar(300) NOT NULL CONSTRAINT [pk_job_queues] PRIMARY KEY,
            paused datetime2(3) NULL,
            pause_reason nvarchar(400) NULL,
            max_running int NULL,
            rate_count int NULL,
            rate_seconds int NULL,
            keep_seconds int NULL,
            tokens float NULL,
            refilled datetime2(3) NULL,
            consumer_seen datetime2(3) NULL,
            CONSTRAINT [ck_job_queues_limits]
                CHECK (max_running > 0 AND rate_count > 0 AND rate_seconds > 0 AND keep_seconds > 0)
        );

    -- The jobs that have succeeded, for the keep_seconds of their queue. attempts includes the last one, and
    -- message_body has the first 4,000 bytes. id is the one from work_items. It is not unique, because that table can
    -- be emptied and start anew.
    IF OBJECT_ID(N'ssbroker.finished_jobs', N'U') IS NULL
    BEGIN
        CREATE TABLE [ssbroker].[finished_jobs] (
            id bigint NOT NULL,
            queue_name nvarchar(300) NOT NULL,
            finished datetime2(3) NOT NULL,
            started datetime2(3) NULL,
            stored datetime2(3) NOT NULL,
            message_enqueue_time datetime2(3) NULL,
            attempts int NOT NULL,
            host nvarchar(128) NULL,
            process_id bigint NULL,
            service_name nvarchar(512) NOT NULL,
            message_type_name nvarchar(256) NOT NULL,
            conversation_handle uniqueidentifier NOT NULL,
            message_sequence_number bigint NOT NULL,
            body_length bigint NOT NULL,
            message_body varbinary(4000) NULL,
            INDEX [ix_finished_jobs_queue] CLUSTERED (queue_name, finished, id),
            INDEX [ix_finished_jobs_id] (id)
        );
        ALTER TABLE [ssbroker].[finished_jobs] SET (LOCK_ESCALATION = DISABLE);
    END;

    -- The id that each dead or cancelled job had in work_items. `checked` is when its dead letter was last seen to
    -- exist.
    IF OBJECT_ID(N'ssbroker.dead_jobs', N'U') IS NULL
    BEGIN
        CREATE TABLE [ssbroker].[dead_jobs] (
            id bigint NOT NULL,
            dead_letter_id bigint NOT NULL,
            queue_name nvarchar(300) NOT NULL,
            conversation_handle uniqueidentifier NOT NULL,
            message_sequence_number bigint NOT NULL,
            checked datetime2(3) NOT NULL,
            INDEX [ix_dead_jobs_checked] CLUSTERED (queue_name, checked),
            INDEX [ix_dead_jobs_id] (id)
        );
        ALTER TABLE [ssbroker].[dead_jobs] SET (LOCK_ESCALATION = DISABLE);
    END;

    -- The next batches define these two. Altering an object keeps its permissions.
    IF OBJECT_ID(N'ssbroker.job_counts', N'V') IS NULL
        EXEC (N'CREATE VIEW [ssbroker].[job_counts] AS SELECT 1 AS is_incomplete;');
    IF OBJECT_ID(N'ssbroker.set_jobs', N'P') IS NULL
        EXEC (N'CREATE PROCEDURE [ssbroker].[set_jobs] AS THROW 50000, N''Run sql/12-job-control.sql again.'', 1;');
    EXEC (@grants);
    COMMIT TRANSACTION;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0 ROLLBACK TRANSACTION;
    THROW;
END CATCH;
GO
-- The jobs and the settings of each queue, without any body or error. It takes no locks. Ages are in seconds.
ALTER VIEW [ssbroker].[job_counts] AS
SELECT ISNULL(q.queue_name, j.queue_name) AS queue, ISNULL(j.running, 0) AS running,
    DATEDIFF_BIG(second, j.first_started, SYSUTCDATETIME()) AS running_seconds, ISNULL(j.waiting, 0) AS waiting,
    ISNULL(j.due, 0) AS due, ISNULL(DATEDIFF_BIG(second, j.first_due, SYSUTCDATETIME()), 0) AS due_seconds,
    ISNULL(j.failing, 0) AS failing, ISNULL(j.postponed, 0) AS postponed,
    DATEDIFF_BIG(second, q.paused, SYSUTCDATETIME()) AS paused_seconds, q.pause_reason, q.max_running, q.rate_count,
    q.rate_seconds, q.keep_seconds, DATEDIFF_BIG(second, q.consumer_seen, SYSUTCDATETIME()) AS consumer_seconds,
    CASE
        WHEN q.keep_seconds >= 60 THEN (
            SELECT COUNT_BIG(*)
            FROM [ssbroker].[finished_jobs] AS f WITH (NOLOCK)
            WHERE f.queue_name = q.queue_name AND f.finished > DATEADD(minute, -1, SYSUTCDATETIME()))
        END AS finished_last_minute
FROM [ssbroker].[job_queues] AS q WITH (NOLOCK)
FULL JOIN (
    SELECT queue_name, COUNT_BIG(CASE WHEN leased_until > SYSUTCDATETIME() THEN 1 END) AS running,
        MIN(CASE WHEN leased_until > SYSUTCDATETIME() THEN started END) AS first_started,
        COUNT_BIG(CASE WHEN lease IS NULL AND due > SYSUTCDATETIME() AND last_reason IS NOT NULL THEN 1 END) AS waiting,
        -- A leased job is due when its lease ends.
        COUNT_BIG(CASE WHEN due <= SYSUTCDATETIME() AND (lease IS NULL OR leased_until <= SYSUTCDATETIME()) THEN 1 END)
            AS due,
        MIN(CASE WHEN due <= SYSUTCDATETIME() AND (lease IS NULL OR leased_until <= SYSUTCDATETIME()) THEN due END)
            AS first_due,
        -- A job counts as failing once it has failed again and its first failure is an hour old.
        COUNT_BIG(CASE WHEN attempts > 1 AND first_failed <= DATEADD(hour, -1, SYSUTCDATETIME()) THEN 1 END) AS failing,
        COUNT_BIG(CASE WHEN postponements > 0 AND attempts + postponements >= 100 THEN 1 END) AS postponed
    FROM [ssbroker].[work_items] WITH (NOLOCK)
    WHERE lost_leases IS NOT NULL
    GROUP BY queue_name
) AS j ON j.queue_name = q.queue_name;
GO
-- Changes the settings of a queue's jobs, in the caller's transaction. A parameter that is left out keeps its setting,
-- and 0 or N'' removes it. @rate is a number of starts with /s, /m, /h or /d. The caller needs RECEIVE on the queue.
ALTER PROCEDURE [ssbroker].[set_jobs]
    @queue nvarchar(max), @paused bit = NULL, @max_running int = NULL, @rate nvarchar(max) = NULL,
    @keep_seconds int = NULL, @reason nvarchar(max) = NULL
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @schema_version char(30) = '-- ssbroker schema version 014';
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    DECLARE @id int = OBJECT_ID(CAST(@queue AS nvarchar(600)), N'SQ'), @name nvarchar(600), @rate_count int,
        @rate_seconds int;
    -- Unless a queue has that very name, mail stands for dbo.mail_queue.
    IF @id IS NULL AND LEN(@queue) <= 122
        SET @id = OBJECT_ID(N'dbo.' + QUOTENAME(CAST(@queue AS nvarchar(122)) + N'_queue'), N'SQ');
    SELECT @name = QUOTENAME(SCHEMA_NAME(schema_id)) + N'.' + QUOTENAME(name)
    FROM sys.service_queues WITH (NOLOCK)
    WHERE object_id = @id;

    IF @rate LIKE N'_%/_' AND LEN(@rate) <= 9
    BEGIN
        SET @rate_seconds = CASE RIGHT(@rate, 1) COLLATE Latin1_General_BIN2
            WHEN N's' THEN 1
            WHEN N'm' THEN 60
            WHEN N'h' THEN 3600
            WHEN N'd' THEN 86400
            END;
        IF LEFT(@rate, LEN(@rate) - 2) COLLATE Latin1_General_BIN2 NOT LIKE N'%[^0-9]%'
            SET @rate_count = CAST(CAST(LEFT(@rate, LEN(@rate) - 2) AS nvarchar(9)) AS int);
    END;

    DECLARE @problem nvarchar(2048) = CASE
        WHEN @name IS NULL OR ISNULL(HAS_PERMS_BY_NAME(@name, N'OBJECT', N'RECEIVE'), 0) = 0
            THEN CONCAT(N'The queue ', LEFT(@queue, 300), N' does not exist, or you lack the RECEIVE permission on it.')
        WHEN @max_running < 0 THEN N'@max_running must be at least 1, or 0 for no limit.'
        WHEN @keep_seconds < 0 THEN N'@keep_seconds must be at least 1, or 0 for no history.'
        WHEN @rate <> N'' AND (@rate_seconds IS NULL OR ISNULL(@rate_count, 0) NOT BETWEEN 1 AND 1000000)
            THEN N'@rate must be a number from 1 to 1000000 with /s, /m, /h or /d, such as 100/m, '
                + N'or empty for no limit.'
        WHEN DATALENGTH(@reason) > 800 THEN N'@reason must have at most 400 characters.'
        WHEN @reason <> N'' AND ISNULL(@paused, 0) = 0 THEN N'@reason needs @paused = 1.'
        END;

    -- THROW reads a percent sign as a format specification.
    SET @problem = REPLACE(@problem, N'%', N'%%');
    IF @problem IS NOT NULL THROW 50000, @problem, 1;

    INSERT INTO [ssbroker].[job_queues] (queue_name)
    SELECT @name
    WHERE NOT EXISTS (
        SELECT 1
        FROM [ssbroker].[job_queues] WITH (UPDLOCK, HOLDLOCK, FORCESEEK)
        WHERE queue_name = @name);

    UPDATE q
    SET paused = CASE @paused WHEN 1 THEN ISNULL(paused, SYSUTCDATETIME()) WHEN 0 THEN NULL ELSE paused END,
        pause_reason = CASE WHEN @paused = 0 THEN NULL ELSE NULLIF(COALESCE(@reason, pause_reason), N'') END,
        max_running = NULLIF(ISNULL(@max_running, max_running), 0),
        rate_count = CASE WHEN @rate IS NULL THEN rate_count ELSE @rate_count END,
        rate_seconds = CASE WHEN @rate IS NULL THEN rate_seconds ELSE @rate_seconds END,
        keep_seconds = NULLIF(ISNULL(@keep_seconds, keep_seconds), 0)
    FROM [ssbroker].[job_queues] AS q WITH (ROWLOCK, FORCESEEK)
    WHERE queue_name = @name;

    -- Once woken, the pump keeps a timer running, and removes expired history even when no consumer does.
    -- OBJECT_ID would hide the procedure from a caller without a permission on it, but every user sees the pump's
    -- schema. A call by name would draw message 2007 in a database without the pump.
    DECLARE @wake_pump sysname = N'ssbroker.wake_pump';
    IF @keep_seconds IS NOT NULL AND SCHEMA_ID(N'ssbroker_internal') IS NOT NULL EXEC @wake_pump;
END;
GO
SET NOEXEC OFF;
SET LOCK_TIMEOUT -1;
GO
