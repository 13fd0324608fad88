-- Sweeping: finding the dialogs that are over or idle, and closing them.

-- Takes a dialog out of use without deleting a message. A working dialog is ended by its target first, and by us in a
-- later call.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[close_dialog] @handle uniqueidentifier AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @conversation uniqueidentifier, @requeue bit, @initiator_ended bit, @target_ended bit;
    BEGIN TRANSACTION;
    SAVE TRANSACTION before_closing;
    BEGIN TRY
        EXEC [ssbroker_internal].[lock_pump] 'Shared';
        SELECT @conversation = conversation_id, @requeue = CASE WHEN lane >= 0 THEN 1 ELSE 0 END
        FROM [ssbroker_internal].[dialogs] WITH (ROWLOCK, UPDLOCK, READPAST, READCOMMITTEDLOCK)
        WHERE conversation_handle = @handle;
        IF @conversation IS NOT NULL
            AND EXISTS (
                SELECT 1
                FROM sys.conversation_endpoints WITH (NOLOCK)
                WHERE conversation_handle = @handle AND state IN ('SO', 'CO'))
            AND [ssbroker_internal].[is_abandoned](@handle, @conversation) = 0
        BEGIN
            IF NOT EXISTS (SELECT 1 FROM sys.transmission_queue WITH (NOLOCK) WHERE conversation_handle = @handle)
                EXEC [ssbroker_internal].[end_target]
                    @handle, @conversation, 0, @target_ended OUTPUT, @awaits_quiet = 1;
            IF @target_ended = 1
                UPDATE [ssbroker_internal].[dialogs] WITH (ROWLOCK)
                SET is_retired = 1
                WHERE conversation_handle = @handle;
        END
        ELSE IF @conversation IS NOT NULL
        BEGIN
            EXEC [ssbroker_internal].[learn_from_dialog] @handle, @conversation;
            -- Delivered messages stay where they are if their sender no longer exists.
            IF NOT EXISTS (
                SELECT 1
                FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK)
                JOIN sys.services AS s ON s.name = d.from_service_name COLLATE Latin1_General_BIN2
                WHERE d.conversation_handle = @handle)
                SET @requeue = 0;

            EXEC [ssbroker_internal].[end_initiator] @handle, @initiator_ended OUTPUT;
            EXEC [ssbroker_internal].[end_target] @handle, @conversation, @requeue, @target_ended OUTPUT;
            IF @initiator_ended = 1 AND ISNULL(@target_ended, 1) = 1
                DELETE FROM [ssbroker_internal].[dialogs] WITH (ROWLOCK)
                WHERE conversation_handle = @handle;
            ELSE
                UPDATE [ssbroker_internal].[dialogs] WITH (ROWLOCK)
                SET is_retired = 1
                WHERE conversation_handle = @handle AND is_retired = 0;
        END;
        COMMIT;
    END TRY
    BEGIN CATCH
        -- Five full rollbacks of a RECEIVE would disable the application's queue.
        BEGIN TRY
            IF XACT_STATE() = 1
            BEGIN
                ROLLBACK TRANSACTION before_closing;
                COMMIT;
            END
            ELSE IF XACT_STATE() = -1 ROLLBACK;
        END TRY
        BEGIN CATCH
            -- The savepoint is gone, so nothing may be committed.
            IF @@TRANCOUNT > 0 ROLLBACK;
            EXEC [ssbroker_internal].[store_error] N'close_dialog';
        END CATCH;
        THROW;
    END CATCH;
END;
GO
-- Calls close_dialog, with exponential backoff while the dialog stays. An idle dialog can stay for good, as one to
-- another database does, so it is tried every ten minutes in the end. One that is over can have pending messages, so it
-- is tried every 30 seconds.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[close_with_backoff] @handle uniqueidentifier, @is_open bit AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @now datetime2(3) = SYSUTCDATETIME(), @retry_at datetime2(3), @delay int = 1,
        @max_delay int = CASE WHEN @is_open = 1 THEN 600 ELSE 30 END;
    SELECT @retry_at = retry_at,
        @delay = CASE WHEN 2 * delay_seconds < @max_delay THEN 2 * delay_seconds ELSE @max_delay END
    FROM [ssbroker_internal].[close_attempts]
    WHERE conversation_handle = @handle AND is_open = @is_open;
    IF @retry_at > @now RETURN;
    -- The attempt is recorded first, because it can end in an error.
    DELETE FROM [ssbroker_internal].[close_attempts]
    WHERE conversation_handle = @handle;
    INSERT INTO [ssbroker_internal].[close_attempts] (conversation_handle, is_open, delay_seconds, retry_at)
    VALUES (@handle, @is_open, @delay, DATEADD(second, @delay, @now));
    EXEC [ssbroker_internal].[close_dialog] @handle;
END;
GO
-- Whether a later check of a dialog is likely to succeed after this error, so that it need not be logged.
CREATE OR ALTER FUNCTION [ssbroker_internal].[is_expected_in_sweep] (@error int) RETURNS bit AS
BEGIN
    RETURN IIF(@error IN (
        601, -- Rows have moved during a scan with NOLOCK.
        1205, -- A deadlock.
        1222, -- A lock timeout.
        8426, -- Another session has just ended the conversation.
        50000, -- The queue of the target is disabled.
        51222 -- Another session has paused the pump.
    ), 1, 0);
END;
GO
-- Closes the dialogs that are over, and those that are quiet. To spare the application's queue, it checks that only for
-- a dialog on which nothing has been sent for ten minutes.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[sweep_dialogs] AS
BEGIN
    SET NOCOUNT ON;
    SET LOCK_TIMEOUT 0;
    DECLARE @handle uniqueidentifier, @conversation uniqueidentifier, @target uniqueidentifier, @lane int,
        @known bigint, @sent bigint, @used datetime2(3), @quiet_since datetime2(3), @lacks_target bit,
        @timer_lane int, @schedule_lane int, @now datetime2(3) = SYSUTCDATETIME();
    DECLARE @idle_since datetime2(3) = DATEADD(minute, -10, @now);

    DECLARE @dialogs TABLE (
        handle uniqueidentifier NOT NULL,
        conversation_id uniqueidentifier NOT NULL,
        target uniqueidentifier NULL,
        lane int NOT NULL,
        known bigint NOT NULL,
        quiet_since datetime2(3) NULL,
        used datetime2(3) NOT NULL,
        sent bigint NULL, -- NULL if the dialog is over.
        has_target bit NULL
    );
    DECLARE @without_target [ssbroker_internal].[dialog_handles];
    DECLARE @in_use TABLE (handle uniqueidentifier NOT NULL, sent bigint NOT NULL);
    SELECT @timer_lane = timer_lane, @schedule_lane = schedule_lane
    FROM [ssbroker_internal].[codes];

    INSERT INTO @dialogs
    SELECT d.conversation_handle, d.conversation_id, d.target_handle, d.lane, d.sent, d.quiet_since,
        -- Schedules that run together become idle together, and closing all their dialogs at once would hold up the
        -- log. So each stays for up to 510 more seconds, by the first byte of its route.
        IIF(d.lane = @schedule_lane, DATEADD(second, 2 * CAST(SUBSTRING(d.route, 1, 1) AS int), d.used), d.used),
        -- With TOP, the server is assumed to seek each endpoint instead of joining all of them.
        (SELECT TOP (1) e.send_sequence
            FROM sys.conversation_endpoints AS e WITH (NOLOCK)
            WHERE e.conversation_handle = d.conversation_handle AND e.state IN ('SO', 'CO')),
        (SELECT TOP (1) 1
            FROM sys.conversation_endpoints AS e WITH (NOLOCK)
            WHERE e.conversation_handle = d.target_handle)
    FROM [ssbroker_internal].[dialogs] AS d WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK);

    -- One search finds the targets of the new dialogs. A schedule stores its target when it runs.
    INSERT INTO @without_target (handle)
    SELECT DISTINCT handle
    FROM @dialogs
    WHERE target IS NULL AND sent <> known AND lane <> @schedule_lane;
    IF @@ROWCOUNT > 1
    BEGIN
        EXEC [ssbroker_internal].[store_targets] @without_target, @skips_ended = 1;
        UPDATE n
        SET target = d.target_handle, has_target = 1
        FROM @dialogs AS n
        JOIN [ssbroker_internal].[dialogs] AS d WITH (NOLOCK, FORCESEEK) ON d.conversation_handle = n.handle
        WHERE n.target IS NULL AND d.target_handle IS NOT NULL;
    END;

    DECLARE all_dialogs CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT handle, conversation_id, target, lane, known, quiet_since, used, sent,
            IIF(sent > 0 AND lane <> @schedule_lane AND has_target IS NULL, 1, 0)
        FROM @dialogs;
    OPEN all_dialogs;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM all_dialogs
        INTO @handle, @conversation, @target, @lane, @known, @quiet_since, @used, @sent, @lacks_target;
        IF @@FETCH_STATUS <> 0 BREAK;

        BEGIN TRY
            IF @lacks_target = 1
            BEGIN
                SET @target = [ssbroker_internal].[target_of](@handle, @conversation);
                IF @target IS NOT NULL
                    UPDATE d
                    SET target_handle = @target
                    FROM [ssbroker_internal].[dialogs] AS d WITH (ROWLOCK, FORCESEEK)
                    WHERE conversation_handle = @handle;
                ELSE IF [ssbroker_internal].[is_abandoned](@handle, @conversation) = 1 SET @sent = NULL;
            END;

            IF @sent <> @known
                INSERT INTO @in_use VALUES (@handle, @sent);
            ELSE IF @sent IS NULL
                EXEC [ssbroker_internal].[close_with_backoff] @handle, @is_open = 0;
            ELSE IF @quiet_since > @idle_since
            BEGIN
                IF 1 IN ([ssbroker_internal].[awaits_timer](@target), [ssbroker_internal].[awaits_timer](@handle))
                    UPDATE d
                    SET quiet_since = NULL
                    FROM [ssbroker_internal].[dialogs] AS d WITH (ROWLOCK, FORCESEEK)
                    WHERE conversation_handle = @handle;
            END
            ELSE IF @lane <> @timer_lane AND @used < @idle_since
                EXEC [ssbroker_internal].[close_with_backoff] @handle, @is_open = 1;
        END TRY
        BEGIN CATCH
            -- A later sweep tries again. An activated procedure prints to the server's error log.
            IF [ssbroker_internal].[is_expected_in_sweep](ERROR_NUMBER()) = 0
                PRINT CONCAT(N'Cannot close conversation ', @handle, N': ', ERROR_MESSAGE(),
                    N' (error ', ERROR_NUMBER(), N' in ', ERROR_PROCEDURE(), N', line ', ERROR_LINE(), N')');
        END CATCH;
    END;

    -- A dialog that a sender has locked is left to the next sweep.
    IF EXISTS (SELECT 1 FROM @in_use)
    BEGIN TRY
        UPDATE d
        SET sent = u.sent, used = @now, quiet_since = NULL
        FROM @in_use AS u
        JOIN [ssbroker_internal].[dialogs] AS d WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
            ON d.conversation_handle = u.handle
        -- READPAST applies only while rows are found. This makes the server read the row that a sender locks, and not
        -- just its index entry.
        WHERE d.sent <> u.sent;
    END TRY
    BEGIN CATCH
        IF [ssbroker_internal].[is_expected_in_sweep](ERROR_NUMBER()) = 0
            PRINT CONCAT(N'Cannot record the use of dialogs: ', ERROR_MESSAGE(),
                N' (error ', ERROR_NUMBER(), N' in ', ERROR_PROCEDURE(), N', line ', ERROR_LINE(), N')');
    END CATCH;

    -- The backoff ends when a dialog is gone, or in use again.
    DELETE a
    FROM [ssbroker_internal].[close_attempts] AS a
    WHERE NOT EXISTS (
        SELECT 1
        FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK)
        WHERE d.conversation_handle = a.conversation_handle AND (a.is_open = 0 OR d.used < @idle_since));

    DELETE x
    FROM [ssbroker_internal].[explained_ends] AS x WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
    WHERE x.noted < @idle_since
        AND NOT EXISTS (
            SELECT 1
            FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK)
            WHERE d.conversation_handle = x.conversation_handle)
        AND NOT EXISTS (
            SELECT 1
            FROM sys.conversation_endpoints AS e WITH (NOLOCK)
            WHERE e.conversation_handle = x.conversation_handle);
END;
GO
-- Like close_dialog, for a separate dialog. @is_closing says that it is closed, or is quiet and so will be.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[close_separate] @handle uniqueidentifier, @is_closing bit OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @conversation uniqueidentifier, @target uniqueidentifier, @state char(2), @is_awaited bit, @is_idle bit,
        @is_over bit, @initiator_ended bit = 0, @target_ended bit, @is_received bit = 1, @requeue bit = 0,
        @awaits_quiet bit = 1;
    SET @is_closing = 0;

    SELECT @state = state
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle;
    -- The pump checks after a minute whether the dialog is quiet. If it is not, the target has a backlog, and its queue
    -- is spared until the dialog is ten minutes old.
    SELECT @conversation = conversation_id,
        @is_awaited = is_awaited,
        @is_idle = IIF(
            begun < DATEADD(minute, IIF(quiet_count IS NULL OR quiet_since IS NOT NULL, -1, -10), SYSUTCDATETIME()),
            1, 0)
    FROM [ssbroker_internal].[separate_dialogs] WITH (NOLOCK)
    WHERE conversation_handle = @handle;

    -- In the usual case the target has ended the dialog, and nobody has to look for its side.
    IF ISNULL(@state, '') <> 'DI' EXEC [ssbroker_internal].[find_target] @handle, @conversation, @target OUTPUT;
    SET @is_over = IIF(@state = 'CO', 0, 1);
    IF @state = 'CO' AND @target IS NULL SET @is_over = [ssbroker_internal].[is_abandoned](@handle, @conversation);
    IF @is_over = 0 AND (@is_idle = 0 OR @target IS NULL) RETURN;

    -- A target reads an Error message first, and its END would then delete the message. Only the target's side shows
    -- the error if ours is gone, as after DROP SERVICE.
    IF @state = 'ER' SELECT @requeue = 1, @awaits_quiet = 0;
    ELSE IF @is_over = 1 AND @target IS NOT NULL
        SELECT @requeue = 1
        FROM sys.conversation_endpoints WITH (NOLOCK)
        WHERE conversation_handle = @target AND state = 'ER';

    BEGIN TRANSACTION;
    SAVE TRANSACTION before_ending;
    BEGIN TRY
        EXEC [ssbroker_internal].[lock_pump] 'Shared';
        IF @is_over = 1 EXEC [ssbroker_internal].[end_initiator] @handle, @initiator_ended OUTPUT;
        IF @target IS NOT NULL AND (@is_idle = 1 OR @requeue = 1)
            EXEC [ssbroker_internal].[end_target] @handle, @conversation, @requeue, @target_ended OUTPUT, @awaits_quiet;
        ELSE IF @target IS NOT NULL
            SELECT @target_ended = 0
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE conversation_handle = @target AND state NOT IN ('CD', 'DO');
        IF @is_awaited = 1 AND @initiator_ended = 1
            EXEC [ssbroker_internal].[check_received] @handle, @conversation, @is_received OUTPUT;

        IF @initiator_ended = 1 AND ISNULL(@target_ended, 1) = 1 AND @is_received = 1
        BEGIN
            DELETE s
            FROM [ssbroker_internal].[separate_dialogs] AS s WITH (ROWLOCK, FORCESEEK)
            WHERE conversation_handle = @handle;
            SET @is_closing = 1;
        END
        ELSE IF @target_ended = 1
        BEGIN
            -- Our side gets the target's end after the commit.
            UPDATE s
            SET check_at = SYSUTCDATETIME()
            FROM [ssbroker_internal].[separate_dialogs] AS s WITH (ROWLOCK, FORCESEEK)
            WHERE conversation_handle = @handle;
            SET @is_closing = 1;
        END
        ELSE IF @target_ended = 0 AND @is_idle = 1
            SELECT @is_closing = 1
            FROM [ssbroker_internal].[separate_dialogs] WITH (NOLOCK)
            WHERE conversation_handle = @handle AND quiet_since IS NOT NULL;
        COMMIT;
    END TRY
    BEGIN CATCH
        -- Five full rollbacks of a RECEIVE would disable the application's queue.
        BEGIN TRY
            IF XACT_STATE() = 1
            BEGIN
                ROLLBACK TRANSACTION before_ending;
                COMMIT;
            END
            ELSE IF XACT_STATE() = -1 ROLLBACK;
        END TRY
        BEGIN CATCH
            -- The savepoint is gone, so nothing may be committed.
            IF @@TRANCOUNT > 0 ROLLBACK;
            EXEC [ssbroker_internal].[store_error] N'close_separate';
        END CATCH;
        THROW;
    END CATCH;
END;
GO
-- A sweep stops after 200 dialogs or 100 ms, so that the log never waits long. This returns when the next one may
-- begin, or NULL if this one may go on. Closing has to keep up with the senders, but the dialogs that a sweep has
-- merely kept, as in a backlog, get only a twentieth of the time.
CREATE OR ALTER FUNCTION [ssbroker_internal].[pause_sweep_until] (
    @started datetime2(3), @now datetime2(3), @checked int, @kept int
) RETURNS datetime2(3) AS
BEGIN
    DECLARE @milliseconds int = DATEDIFF(millisecond, @started, @now);
    IF @checked < 200 AND @milliseconds < 100 RETURN NULL;

    -- A sweep can also be slow because the server was suspended, so the pause has a limit.
    RETURN DATEADD(millisecond, 20 * IIF(@milliseconds < 500, @milliseconds, 500) * @kept / @checked, @started);
END;
GO
-- Checks the separate dialogs that are due. @more_at is when to go on, or NULL if no more are due.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[sweep_separate] @more_at datetime2(3) OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    SET LOCK_TIMEOUT 0;
    DECLARE @now datetime2(3) = SYSUTCDATETIME(), @handle uniqueidentifier, @age int, @is_closing bit,
        @checked int = 0, @kept int = 0;
    DECLARE @due TABLE (
        handle uniqueidentifier NOT NULL,
        target uniqueidentifier NULL,
        begun datetime2(3) NOT NULL,
        check_at datetime2(3) NOT NULL
    );
    DECLARE @without_target [ssbroker_internal].[dialog_handles];
    SET @more_at = NULL;

    INSERT INTO @due
    SELECT TOP (200) conversation_handle, target_handle, begun, check_at
    FROM [ssbroker_internal].[separate_dialogs] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
    WHERE check_at <= @now
    ORDER BY check_at;
    IF @@ROWCOUNT = 0 RETURN;

    -- One search finds the targets that the checks will need. A target that it misses gets a search of its own.
    INSERT INTO @without_target (handle)
    SELECT DISTINCT handle
    FROM @due
    WHERE target IS NULL;
    IF @@ROWCOUNT > 0 EXEC [ssbroker_internal].[store_targets] @without_target, @skips_ended = 1;

    -- The sweep's time begins after the search. A slow search would otherwise be repeated for each dialog.
    DECLARE @started datetime2(3) = SYSUTCDATETIME();
    DECLARE due_dialogs CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT handle, DATEDIFF(second, begun, @now)
        FROM @due
        ORDER BY check_at;
    OPEN due_dialogs;
    WHILE @more_at IS NULL
    BEGIN
        FETCH NEXT FROM due_dialogs INTO @handle, @age;
        IF @@FETCH_STATUS <> 0 BREAK;

        SET @is_closing = 0;
        BEGIN TRY
            -- The next check is set first, because this one can end in an error.
            UPDATE s
            SET check_at = DATEADD(second, IIF(@age < 6000, 2 + @age / 10, 600), @now)
            FROM [ssbroker_internal].[separate_dialogs] AS s WITH (ROWLOCK, FORCESEEK)
            WHERE conversation_handle = @handle;
            EXEC [ssbroker_internal].[close_separate] @handle, @is_closing OUTPUT;
        END TRY
        BEGIN CATCH
            IF [ssbroker_internal].[is_expected_in_sweep](ERROR_NUMBER()) = 0
                PRINT CONCAT(N'Cannot close conversation ', @handle, N': ', ERROR_MESSAGE(),
                    N' (error ', ERROR_NUMBER(), N' in ', ERROR_PROCEDURE(), N', line ', ERROR_LINE(), N')');
        END CATCH;

        SELECT @checked += 1, @kept += 1 - @is_closing;
        SET @more_at = [ssbroker_internal].[pause_sweep_until](@started, SYSUTCDATETIME(), @checked, @kept);
    END;
END;
GO
