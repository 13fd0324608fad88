-- Queue work: what remains to be done for one queue, for `drain --queue` and for the removal of an application.

-- Counts the messages of the queue with the object_id @queue, up to 100,000 in each place. It returns a row for each
-- place that has any. Without a row with is_awaited, all work that was committed before the call is finished.
--
-- It needs db_owner, but no other object of ssbroker. So the command line also runs its body where it is not installed.
--
-- No order of reads finds every message, because messages move in both directions and a handler can send the next one.
-- So a round of reads without locks, which usually finds work, is followed by a proof:
--
-- - A move writes its destination before it deletes its source, or else starts in a place with `waits`. Those places
--   are read with locks, because no other read notices an uncommitted RECEIVE or DELETE.
-- - Arrivals in the queue are counted before and after. Without one, messages move only down the list of places.
-- - A repair or a rollback is the exception. So the list is read twice, and a message would need one in each round.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[count_work] @queue int AS
BEGIN
    SET NOCOUNT ON;
    -- Under XACT_ABORT ON, even a caught lock timeout dooms the caller's transaction.
    SET XACT_ABORT OFF;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    SET LOCK_TIMEOUT 100;
    IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0
        THROW 50000, N'Only a member of db_owner sees all pending messages.', 1;
    IF HAS_PERMS_BY_NAME(QUOTENAME(DB_NAME()), N'DATABASE', N'VIEW DEFINITION') = 0
        THROW 50000, N'A denial of VIEW DEFINITION hides the services of the queue.', 1;

    DECLARE @name nvarchar(600) = (
        SELECT QUOTENAME(SCHEMA_NAME(schema_id)) + N'.' + QUOTENAME(name)
        FROM sys.service_queues WITH (NOLOCK)
        WHERE object_id = @queue);
    DECLARE @broker nvarchar(36) = (
        SELECT CAST(service_broker_guid AS nvarchar(36))
        FROM sys.databases WITH (NOLOCK)
        WHERE database_id = DB_ID());

    -- Parts of the conditions below. Another database can have a service of the same name.
    DECLARE @is_own nvarchar(max) =
            N' COLLATE Latin1_General_BIN2 IN (
                SELECT name FROM sys.services WITH (NOLOCK) WHERE service_queue_id = @queue)',
        @is_here nvarchar(max) = N' IN (N'''', N''CURRENT DATABASE'', @broker)',
        @is_message nvarchar(max) = N'is_conversation_error = 0 AND is_end_of_dialog = 0',
        @is_letter nvarchar(max) = N'(retries = 0 AND message_enqueue_time IS NULL)',
        @is_broker_error nvarchar(max) =
            N'(message_type_name = N''http://schemas.microsoft.com/SQL/ServiceBroker/Error''
                AND CAST(message_body AS nvarchar(max)) LIKE N''%<Code>-%'')';
    DECLARE @to_service nvarchar(max) = N'to_service_name' + @is_own;
    DECLARE @to_here nvarchar(max) = @to_service + N' AND UPPER(ISNULL(broker_instance, N''''))' + @is_here;
    DECLARE @is_stranded nvarchar(max) =
        N'queue_name <> @name AND service_name' + @is_own + N' AND OBJECT_ID(queue_name, N''SQ'') IS NULL';

    -- With `seeks`, a read cannot wait for the rows of other queues.
    DECLARE @places TABLE (
        position int NOT NULL PRIMARY KEY,
        place nvarchar(20) NOT NULL,
        is_awaited bit NOT NULL,
        waits bit NOT NULL,
        seeks bit NOT NULL,
        source nvarchar(600) NULL,
        condition nvarchar(max) NOT NULL
    );

    INSERT INTO @places (position, place, is_awaited, waits, seeks, source, condition)
    VALUES
        -- The statuses 0 and 3 are retained copies.
        (1, N'queued', 1, 1, 0, @name,
            N'status NOT IN (0, 3) AND NOT ' + @is_broker_error
            + N' AND message_type_name <> N''http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog'''),
        (2, N'broker errors', 1, 1, 0, @name, N'status NOT IN (0, 3) AND ' + @is_broker_error),
        (3, N'requeued', 1, 1, 0, N'[ssbroker].[dead_letters]', N'cause = N''requeued'' AND queue_name = @name'),
        (4, N'requeued', 1, 1, 1, N'[ssbroker].[retries]', N'queue_name = @name AND ' + @is_letter),
        (5, N'due retries', 1, 1, 1, N'[ssbroker].[retries]',
            N'queue_name = @name AND due <= @due_by AND NOT ' + @is_letter),
        (6, N'jobs', 1, 1, 1, N'[ssbroker].[work_items]',
            N'queue_name = @name AND (lease IS NOT NULL OR due <= @due_by)'),
        (7, N'due delayed', 1, 1, 1, N'[ssbroker_internal].[scheduled]', N'due <= @due_by AND ' + @to_service),
        (8, N'due delayed', 1, 1, 1, N'[ssbroker].[delayed_messages]', N'due <= @due_by AND ' + @to_here),
        -- A subscriber gets its copy of a watch's event while that is a new row of the log.
        (9, N'pump', 1, 0, 0, N'[ssbroker_internal].[outgoing]',
            N'hold_id = 0 AND lane >= 0 AND (' + @to_here + N' OR route IN (
                SELECT watch_route
                FROM [ssbroker_internal].[subscribers] WITH (NOLOCK)
                WHERE (N''//ssbroker/watch/'' + queue_name)' + @is_own + N'))'),
        (10, N'pump', 1, 0, 0, N'[ssbroker_internal].[outgoing]',
            @to_here + N' AND hold_id IN (
                SELECT id
                FROM [ssbroker_internal].[held_lanes] WITH (NOLOCK)
                WHERE ' + @to_service + N')'),
        (11, N'pending', 1, 0, 0, N'sys.transmission_queue',
            @is_message + N' AND ' + @to_service + N' AND UPPER(ISNULL(to_broker_instance, N''''))' + @is_here),
        (12, N'dead letters', 0, 0, 0, N'[ssbroker].[dead_letters]', N'cause <> N''requeued'' AND queue_name = @name'),
        (13, N'later retries', 0, 0, 0, N'[ssbroker].[retries]',
            N'queue_name = @name AND due > @due_by AND NOT ' + @is_letter),
        (14, N'later jobs', 0, 0, 0, N'[ssbroker].[work_items]',
            N'queue_name = @name AND lease IS NULL AND due > @due_by'),
        (15, N'delayed', 0, 0, 0, N'[ssbroker_internal].[scheduled]', N'due > @due_by AND ' + @to_service),
        (16, N'delayed', 0, 0, 0, N'[ssbroker].[delayed_messages]', N'due > @due_by AND ' + @to_here),
        (17, N'schedules', 0, 0, 0, N'[ssbroker_internal].[schedules]', @to_service),
        (18, N'unsent', 0, 0, 0, N'[ssbroker].[unsent]', @to_here),
        (19, N'outbound', 0, 0, 0, N'sys.transmission_queue', @is_message + N' AND from_service_name' + @is_own),
        -- No consumer takes the rows that are stored under an earlier name of the queue.
        (20, N'stranded', 1, 0, 0, N'[ssbroker].[dead_letters]', N'cause = N''requeued'' AND ' + @is_stranded),
        (21, N'stranded', 1, 0, 0, N'[ssbroker].[retries]', @is_stranded),
        (22, N'stranded', 1, 0, 0, N'[ssbroker].[work_items]', @is_stranded);
    DELETE FROM @places
    WHERE @name IS NULL OR source <> N'sys.transmission_queue' AND OBJECT_ID(source) IS NULL;

    -- A user's security policy can hide rows even from db_owner, but not from the row count of their table.
    INSERT INTO @places (position, place, is_awaited, waits, seeks, source, condition)
    SELECT 100 + MIN(position), N'hidden', 1, 0, 0, N'sys.partitions',
        CONCAT(N'object_id = ', OBJECT_ID(source), N' AND index_id IN (0, 1)
            AND rows > (SELECT COUNT_BIG(*) FROM ', source, N' WITH (NOLOCK))')
    FROM @places
    WHERE is_awaited = 1 AND OBJECT_ID(source) IN (
        SELECT target_object_id
        FROM sys.security_predicates WITH (NOLOCK)
        WHERE CHARINDEX(N'is_own_queue', predicate_definition) = 0)
    GROUP BY source;

    -- Round 1 takes no locks, the rounds 2 and 3 are the proof, and round 4 reads the places that are not awaited.
    DECLARE @found TABLE (place nvarchar(20) NOT NULL, count bigint NOT NULL, is_awaited bit NOT NULL);
    DECLARE @round int = 0, @position int, @place nvarchar(20), @is_awaited bit, @sql nvarchar(max), @count bigint,
        @due_by datetime2(3), @arrivals nvarchar(60), @earlier_arrivals nvarchar(60);

    WHILE @round < 4
    BEGIN
        SELECT @round += 1, @position = 0;
        SET @is_awaited = IIF(@round < 4, 1, 0);
        IF @round IN (2, 3) AND EXISTS (SELECT 1 FROM @found) CONTINUE;
        -- The margin allows for the rounding of a row that is due at once.
        IF @is_awaited = 1 SET @due_by = DATEADD(millisecond, 100, SYSUTCDATETIME());

        BEGIN TRY
            IF @round IN (2, 4) AND NOT EXISTS (SELECT 1 FROM @found)
            BEGIN
                SET @earlier_arrivals = @arrivals;
                SELECT @arrivals = CONCAT(COUNT_BIG(*), N' ', SUM(receive_sequence))
                FROM sys.conversation_endpoints WITH (NOLOCK)
                WHERE service_id IN (SELECT service_id FROM sys.services WITH (NOLOCK) WHERE service_queue_id = @queue);
                IF @arrivals <> @earlier_arrivals INSERT INTO @found VALUES (N'in flight', 1, 1);
            END;

            WHILE 1 = 1
            BEGIN
                SELECT TOP (1) @position = position, @place = place,
                    @sql = CONCAT(
                        N'SELECT @count = COUNT_BIG(*) FROM (SELECT TOP (100000) 1 AS one FROM ', source, N' WITH (',
                        CASE
                            WHEN @round = 1 OR waits = 0 THEN N'NOLOCK'
                            WHEN seeks = 1 THEN N'READCOMMITTEDLOCK, ROWLOCK, FORCESEEK'
                            ELSE N'READCOMMITTEDLOCK'
                            END,
                        N') WHERE ', condition, N') AS counted;')
                FROM @places
                WHERE position > @position AND is_awaited = @is_awaited
                ORDER BY position;
                IF @@ROWCOUNT = 0 BREAK;

                EXEC sp_executesql @sql,
                    N'@queue int, @name nvarchar(600), @broker nvarchar(36), @due_by datetime2(3),
                        @count bigint OUTPUT',
                    @queue, @name, @broker, @due_by, @count OUTPUT;
                IF @count > 0 INSERT INTO @found VALUES (@place, @count, @is_awaited);
            END;
        END TRY
        BEGIN CATCH
            -- 601: rows have moved during a scan. 1205: a deadlock. 1222: a lock timeout.
            IF ERROR_NUMBER() NOT IN (601, 1205, 1222) OR XACT_STATE() = -1 THROW;
            INSERT INTO @found VALUES (N'in flight', 1, 1);
        END CATCH;
    END;

    SELECT place, SUM(count) AS count, is_awaited
    FROM @found
    GROUP BY place, is_awaited;
END;
GO
-- Calls count_work for a monitor, or for a caller that may read the queue. Everybody may call it.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[queue_work] @queue int WITH EXECUTE AS 'ssbroker_pump' AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @may_read bit, @name nvarchar(600) = (
        SELECT QUOTENAME(SCHEMA_NAME(schema_id)) + N'.' + QUOTENAME(name)
        FROM sys.service_queues WITH (NOLOCK)
        WHERE object_id = @queue);
    IF @name IS NULL
        THROW 50000, N'The user ssbroker_pump cannot see the queue. `ssbroker doctor` says why.', 1;

    EXECUTE AS CALLER;
    SET @may_read = CASE
        WHEN IS_MEMBER(N'ssbroker_monitor') = 1 THEN 1
        WHEN HAS_PERMS_BY_NAME(@name, N'OBJECT', N'RECEIVE') = 1 THEN 1
        ELSE ISNULL(HAS_PERMS_BY_NAME(@name, N'OBJECT', N'SELECT'), 0) END;
    REVERT;
    IF @may_read = 0
        THROW 50000, N'Counting needs RECEIVE or SELECT on the queue, or the role ssbroker_monitor.', 1;

    EXEC [ssbroker_internal].[count_work] @queue;
END;
GO
IF NOT EXISTS (
    SELECT 1
    FROM sys.database_permissions
    WHERE class = 1 AND state = 'D' AND major_id = OBJECT_ID(N'ssbroker_internal.queue_work')
        AND grantee_principal_id = DATABASE_PRINCIPAL_ID(N'public'))
    GRANT EXECUTE ON [ssbroker_internal].[queue_work] TO [public];
GO
