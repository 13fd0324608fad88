SET NOCOUNT ON;
DECLARE @now datetime2(3) = SYSUTCDATETIME(), @position int = 0, @got int, @missed varbinary(max) = 0x;
DECLARE @until datetime2(3) = DATEADD(millisecond, @span, @now);
DECLARE @uses_procedure int = 0;
BEGIN TRANSACTION;
SAVE TRANSACTION ssb_before_changes;
BEGIN TRY
    DECLARE @paused datetime2(3), @max_running int, @per_second float, @keep_seconds int;
    IF @uses_procedure = 0
        SELECT @paused = paused, @max_running = max_running, @per_second = CAST(rate_count AS float) / rate_seconds,
        @keep_seconds = keep_seconds
        FROM [ssbroker].[job_queues] WITH (NOLOCK, FORCESEEK)
        WHERE queue_name = @queue;
    DECLARE @tokens float, @refilled datetime2(3), @free int;
    IF @paused IS NULL AND (@max_running IS NOT NULL OR @per_second IS NOT NULL)
        SELECT @tokens = tokens, @refilled = refilled
        FROM [ssbroker].[job_queues] WITH (UPDLOCK, ROWLOCK, FORCESEEK)
        WHERE queue_name = @queue;
    DECLARE @at int = 1, @id bigint, @held uniqueidentifier, @kind tinyint, @interrupted int,
        @due datetime2(3), @attempts int, @lost_leases int, @postponed int, @is_excused tinyint,
        @length int, @reason nvarchar(2000), @is_locked tinyint;
    WHILE @position < @count
    BEGIN
        SELECT @id = CAST(SUBSTRING(@data, @at, 8) AS bigint),
            @held = CAST(SUBSTRING(@data, @at + 8, 16) AS uniqueidentifier),
            @kind = CAST(SUBSTRING(@data, @at + 24, 1) AS tinyint);
        IF @kind = 1
        BEGIN
            SELECT @due = @until, @interrupted = CAST(SUBSTRING(@data, @at + 25, 4) AS int);
            SET @at += 4;
        END
        ELSE IF @kind = 2
        BEGIN
            SELECT @due = DATEADD(second, CAST(SUBSTRING(@data, @at + 25, 4) AS int),
                DATEADD(millisecond, CAST(SUBSTRING(@data, @at + 29, 4) AS int), @now)),
                @attempts = CAST(SUBSTRING(@data, @at + 33, 4) AS int),
                @lost_leases = CAST(SUBSTRING(@data, @at + 37, 4) AS int),
                @postponed = CAST(SUBSTRING(@data, @at + 41, 4) AS int),
                @is_excused = CAST(SUBSTRING(@data, @at + 45, 1) AS tinyint),
                @length = CAST(SUBSTRING(@data, @at + 46, 4) AS int);
            SET @reason = CASE WHEN @length > 0 THEN CAST(SUBSTRING(@data, @at + 50, @length) AS nvarchar(2000)) END;
            SET @at += 25 + @length;
        END;
        IF @uses_procedure = 1
            EXEC [ssbroker].[change_lease] @id, @held, @kind, 1, @got OUTPUT, @is_locked OUTPUT, 1,
            @due, @interrupted, @attempts, @lost_leases, @postponed, @is_excused, @reason;
        ELSE IF @kind = 0
        BEGIN
            IF @keep_seconds IS NULL
            BEGIN
                DELETE w
                    FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
                    WHERE id = @id AND lease = @held;
                SET @got = @@ROWCOUNT;
            END
            ELSE
            BEGIN
                INSERT INTO [ssbroker].[finished_jobs] (id, queue_name, finished, started, stored, message_enqueue_time, attempts, host,
                    process_id, service_name, message_type_name, conversation_handle, message_sequence_number, body_length, message_body)
                    SELECT id, queue_name, SYSUTCDATETIME(), started, stored, message_enqueue_time, attempts + 1, host,
                    process_id, service_name, message_type_name, conversation_handle, message_sequence_number,
                    ISNULL(DATALENGTH(message_body), 0), SUBSTRING(message_body, 1, 4000)
                    FROM [ssbroker].[work_items] WITH (UPDLOCK, ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
                    WHERE id = @id AND lease = @held;
                SET @got = @@ROWCOUNT;
                IF @got > 0
                    DELETE w FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK) WHERE id = @id AND lease = @held;
            END;
        END
        ELSE IF @kind = 1
        BEGIN
            UPDATE w
                SET leased_until = @until, due = @until, lost_leases = @interrupted
                FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
                WHERE id = @id AND lease = @held;
            SET @got = @@ROWCOUNT;
        END
        ELSE
        BEGIN
            UPDATE w
                SET lease = NULL,
                leased_until = NULL,
                due = @due,
                attempts = @attempts,
                last_reason = ISNULL(@reason, last_reason)
                , lost_leases = @lost_leases, first_failed = CASE WHEN @attempts > attempts OR @is_excused = 1 THEN ISNULL(first_failed, @now) ELSE first_failed END, postponements = ISNULL(postponements, 0) + @postponed, started = NULL, first_reason = CASE WHEN attempts = 0 AND @attempts > 0 THEN @reason ELSE first_reason END
                FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
                WHERE id = @id AND lease = @held;
            SET @got = @@ROWCOUNT;
        END;
        IF @got = 0
        BEGIN
            IF @uses_procedure = 0
                SELECT @is_locked = COUNT(*)
                FROM [ssbroker].[work_items] WITH (NOLOCK, FORCESEEK)
                WHERE id = @id AND lease = @held;
            SET @missed = @missed + CAST(@position AS binary(4)) + CAST(@is_locked AS binary(1));
        END;
        SELECT @at += 25, @position += 1;
    END;
    DECLARE @received TABLE (
        conversation_group_id uniqueidentifier,
            conversation_handle uniqueidentifier,
            message_sequence_number bigint,
            service_name nvarchar(512),
            service_contract_name nvarchar(256),
            message_type_name nvarchar(256),
            validation nchar(2),
            message_enqueue_time datetime,
            priority int,
            message_body varbinary(max),
            queuing_order bigint
    );
    DECLARE @left int, @take int, @meets_requester int = 0, @meets_last_attempt int = 0, @handle uniqueidentifier, @limit_wait int;
    IF @paused IS NOT NULL OR @max_running IS NOT NULL OR @per_second IS NOT NULL
    BEGIN
        DECLARE @asked int = @wanted, @clock datetime2(3) = SYSUTCDATETIME();
        SET @free = CASE WHEN @paused IS NULL THEN @wanted ELSE 0 END;
        IF @paused IS NULL AND @max_running IS NOT NULL
            SELECT @free = @max_running - COUNT(*)
            FROM [ssbroker].[work_items] WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
            WHERE queue_name = @queue AND due > @now AND due <= DATEADD(millisecond, 2 * @span, @clock) AND lease IS NOT NULL;
        IF @free < @wanted
            SET @wanted = CASE WHEN @free < 0 THEN 0 ELSE @free END;
        IF @paused IS NULL AND @per_second IS NOT NULL
        BEGIN
            DECLARE @burst float = CASE WHEN @per_second >= 5 THEN 1 + @per_second / 10 ELSE 1 END;
            IF @clock > @refilled
                SET @tokens += @per_second * DATEDIFF_BIG(millisecond, @refilled, @clock) / 1000;
            IF @tokens IS NULL OR @tokens > @burst
                SET @tokens = @burst;
            IF @tokens < @wanted
                SET @wanted = FLOOR(@tokens);
        END;
        SET @limit_wait = CASE WHEN @wanted < @asked THEN 1000 ELSE 0 END;
        IF @wanted = 0
        BEGIN;
            GET CONVERSATION GROUP @handle FROM [dbo].[Orders];
            SELECT @has_messages = CASE WHEN @handle IS NULL THEN 0 ELSE 1 END,
                @has_rows = CASE WHEN EXISTS (
                    SELECT 1 FROM [ssbroker].[work_items] WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK) WHERE queue_name = @queue AND due <= @now
                ) THEN 1 ELSE 0 END;
        END;
    END;
    SET @left = @wanted;
    IF @has_rows = 1 AND @suspects > 0 AND @left > 0
    BEGIN
        DECLARE @suspect_id bigint, @suspect_losses int;
        WITH next AS (
            SELECT TOP (@left) id, due, ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END AS losses
                FROM [ssbroker].[work_items] WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
                WHERE queue_name = @queue AND due <= @now AND (lease IS NULL OR leased_until <= @now)
                AND (@suspects > 1 OR ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END <> 4)
                ORDER BY due, id
        )
            SELECT TOP (1) @suspect_id = id, @suspect_losses = losses
            FROM next
            WHERE losses >= 2
            ORDER BY due, id;
        IF @suspect_losses = 4 AND @suspects = 2
            SELECT @meets_last_attempt = 1, @left = 0;
        ELSE IF @suspect_id IS NOT NULL
        BEGIN
            UPDATE w SET lost_leases = ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END,
                last_reason = CASE WHEN lease IS NULL OR lost_leases < 0 THEN last_reason
                ELSE N'its lease ran out, because its process ended or could not renew it' END,
                lease = @lease,
                leased_until = @until,
                due = @until
                , started = @now, host = HOST_NAME(), process_id = @process
                FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
                WHERE w.id = @suspect_id;
            IF @@ROWCOUNT = 1
                SET @left = CASE WHEN @suspect_losses = 4 THEN 0 ELSE @left - 1 END;
        END;
    END;
    SET @take = (@left + @is_turn_of_rows) / 2;
    IF @has_rows = 1 AND @take > 0
    BEGIN
        WITH next AS (
            SELECT TOP (@take) id
                FROM [ssbroker].[work_items] WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
                WHERE queue_name = @queue AND due <= @now AND (lease IS NULL OR leased_until <= @now)
                AND ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END < 2
                ORDER BY due, id
        )
            UPDATE w SET lost_leases = ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END,
            last_reason = CASE WHEN lease IS NULL OR lost_leases < 0 THEN last_reason
            ELSE N'its lease ran out, because its process ended or could not renew it' END,
            lease = @lease,
            leased_until = @until,
            due = @until
            , started = @now, host = HOST_NAME(), process_id = @process
            FROM next
            JOIN [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK) ON w.id = next.id;
        SET @got = @@ROWCOUNT;
        SET @left -= @got;
        IF @got < @take
            SET @has_rows = 0;
    END;
    IF @has_messages = 1 AND @left > 0
    BEGIN
        SET @take = @left;
        SAVE TRANSACTION ssb_before_receive;
        WHILE @take > 0 AND @has_messages = 1
        BEGIN;
            RECEIVE TOP (@take) conversation_group_id, conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, validation, message_enqueue_time, priority, message_body, queuing_order FROM [dbo].[Orders] INTO @received;
            SET @got = @@ROWCOUNT;
            SET @take -= @got;
            IF @got = 0
                SET @has_messages = 0;
        END;
        IF EXISTS (SELECT 1 FROM @received WHERE CONVERT(char(36), conversation_group_id) LIKE '55B0C0DE-%' AND CONVERT(char(36), conversation_group_id) NOT LIKE '55B0C0DE-0004-%')
        BEGIN
            BEGIN TRY
                ROLLBACK TRANSACTION ssb_before_receive;
            END TRY
            BEGIN CATCH
                IF @@TRANCOUNT > 0
                    ROLLBACK TRANSACTION;
                THROW;
            END CATCH;
            SAVE TRANSACTION ssb_before_receive;
            DELETE FROM @received;
            SELECT @meets_requester = 1, @has_messages = 1;
        END;
        INSERT INTO [ssbroker].[work_items] (queue_name, stored, due, attempts, lease, leased_until, lost_leases, started, host, process_id, conversation_group_id, conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, validation, message_enqueue_time, priority, message_body)
            SELECT @queue, SYSUTCDATETIME(), @until, 0, @lease, @until, 0, @now, HOST_NAME(), @process, conversation_group_id, conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, validation, message_enqueue_time, priority, message_body
            FROM @received
            ORDER BY queuing_order;
        SET @left -= @@ROWCOUNT;
    END;
    SET @take = @left;
    IF @has_rows = 1 AND @take > 0
    BEGIN
        WITH next AS (
            SELECT TOP (@take) id
                FROM [ssbroker].[work_items] WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
                WHERE queue_name = @queue AND due <= @now AND (lease IS NULL OR leased_until <= @now)
                AND ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END < 2
                ORDER BY due, id
        )
            UPDATE w SET lost_leases = ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END,
            last_reason = CASE WHEN lease IS NULL OR lost_leases < 0 THEN last_reason
            ELSE N'its lease ran out, because its process ended or could not renew it' END,
            lease = @lease,
            leased_until = @until,
            due = @until
            , started = @now, host = HOST_NAME(), process_id = @process
            FROM next
            JOIN [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK) ON w.id = next.id;
        SET @got = @@ROWCOUNT;
        SET @left -= @got;
        IF @got < @take
            SET @has_rows = 0;
    END;
    IF @tokens IS NOT NULL AND @per_second IS NOT NULL
    BEGIN
        IF @left < @wanted OR @refilled > @clock
        BEGIN
            SELECT @tokens = @tokens - COUNT(*)
                FROM [ssbroker].[work_items] WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
                WHERE queue_name = @queue AND due = @until AND lease = @lease AND message_type_name NOT IN (N'http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog', N'http://schemas.microsoft.com/SQL/ServiceBroker/Error', N'//ssbroker/EndOfStream');
            UPDATE q SET tokens = @tokens, refilled = @clock
                FROM [ssbroker].[job_queues] AS q WITH (ROWLOCK, FORCESEEK)
                WHERE queue_name = @queue;
        END;
        IF @limit_wait > 0 AND @free > @wanted AND (1 - @tokens) * 1000 / @per_second < @limit_wait
            SET @limit_wait = CASE WHEN @tokens >= 1 THEN 1 ELSE CEILING((1 - @tokens) * 1000 / @per_second) END;
    END;
END TRY
BEGIN CATCH
    IF XACT_STATE() = 1
    BEGIN
        BEGIN TRY
            ROLLBACK TRANSACTION ssb_before_changes;
        END TRY
        BEGIN CATCH
            IF @@TRANCOUNT > 0
                ROLLBACK TRANSACTION;
            THROW;
        END CATCH;
        SAVE TRANSACTION ssb_before_changes;
        COMMIT TRANSACTION;
    END
    ELSE IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    THROW;
END CATCH;
COMMIT TRANSACTION;
IF DATALENGTH(@missed) > 0
    SELECT @missed AS missed;
IF @left < @wanted
BEGIN
    DECLARE @last bigint;
    SELECT @last = MAX(id)
        FROM (
            SELECT id, bytes, SUM(bytes) OVER (ORDER BY id ROWS UNBOUNDED PRECEDING) AS total
                FROM (SELECT w.id, ISNULL(DATALENGTH(w.message_body), 0) AS bytes FROM [ssbroker].[work_items] AS w WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK) WHERE w.queue_name = @queue AND w.due = @until AND w.lease = @lease) AS sizes
        ) AS totals
        WHERE total <= @max_bytes OR total = bytes;
    SELECT w.id, w.attempts, w.last_reason, DATEDIFF_BIG(millisecond, w.stored, @now) AS stored_for,
        w.lost_leases, ISNULL(w.postponements, 0) AS postponements, DATEDIFF_BIG(millisecond, w.first_failed, @now) AS failing_for, CASE
        WHEN w.message_type_name NOT IN (N'http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog', N'http://schemas.microsoft.com/SQL/ServiceBroker/Error', N'//ssbroker/EndOfStream') THEN 0
        WHEN EXISTS (
            SELECT 1
                FROM [ssbroker].[work_items] AS other WITH (NOLOCK, INDEX ([ix_work_items_conversation]))
                WHERE other.conversation_handle = w.conversation_handle
                AND (other.id < w.id OR other.message_type_name NOT IN (N'http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog', N'http://schemas.microsoft.com/SQL/ServiceBroker/Error', N'//ssbroker/EndOfStream'))
        ) THEN 1
        ELSE 0
        END AS waits,
        w.conversation_group_id, w.conversation_handle, w.message_sequence_number, w.service_name,
        w.service_contract_name, w.message_type_name, w.validation, w.message_enqueue_time, w.priority,
        CAST(ISNULL(DATALENGTH(w.message_body), 0) AS bigint) AS bytes,
        CASE WHEN w.id <= @last THEN w.message_body END AS message_body
        FROM [ssbroker].[work_items] AS w WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK) WHERE w.queue_name = @queue AND w.due = @until AND w.lease = @lease;
    END; DECLARE @wait bigint, @latest datetime2(3) = DATEADD(millisecond, @horizon, @now);
    IF @horizon > 0 AND @has_rows = 0
        SELECT TOP (1) @wait = DATEDIFF_BIG(millisecond, @now, due)
        FROM [ssbroker].[work_items] WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
        WHERE queue_name = @queue AND due <= @latest AND due > @now
        ORDER BY due;
    IF @horizon > 0 AND @has_rows = 0 AND ISNULL(@wait, @horizon) > 1000
        SELECT TOP (1) @wait = 1000
        FROM [ssbroker].[work_items] WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK)
        WHERE queue_name = @queue AND due <= @now;
    SELECT @has_rows AS has_rows, @has_messages AS has_messages, @meets_requester AS meets_requester, @wait AS wait,
        @meets_last_attempt AS meets_last_attempt,
        @limit_wait AS limit_wait, CAST(NULL AS int) AS job_schema;
-- parameter @queue nvarchar(300)
-- parameter @span int
-- parameter @count int
-- parameter @data varbinary(max)
-- parameter @lease uniqueidentifier
-- parameter @wanted int
-- parameter @max_bytes int
-- parameter @has_rows int
-- parameter @is_turn_of_rows int
-- parameter @process bigint
-- parameter @suspects int
-- parameter @has_messages int
-- parameter @horizon int
-- parameter @handles varbinary(max)
