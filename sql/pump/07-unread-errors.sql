-- Unread errors: ending the conversations whose Error message was left for a reader of the sender's queue.

-- Ends such a conversation if a reader has taken the message, or if it has waited for a day. Only the first removes the
-- stored rejection, and not if the reader has called keep_error. A reader that is working on the message causes a lock
-- timeout.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[close_unread_error] @handle uniqueidentifier, @is_closed bit OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @service int, @broker uniqueidentifier, @noted datetime2(3), @is_open bit = 0, @is_taken bit = 0,
        @is_kept bit, @queue nvarchar(600), @has_unread bit = 0, @has_timer bit = 0, @error nvarchar(max),
        @notices nvarchar(max);
    SET @is_closed = 0;

    BEGIN TRANSACTION;
    SAVE TRANSACTION before_ending;
    BEGIN TRY
        EXEC [ssbroker_internal].[lock_pump] 'Shared';
        SELECT @service = service_id, @broker = broker_id, @noted = noted, @is_kept = ISNULL(is_kept, 0)
        FROM [ssbroker_internal].[unread_errors] WITH (ROWLOCK, UPDLOCK, FORCESEEK)
        WHERE conversation_handle = @handle;

        -- This read waits for an END that is not committed.
        SELECT @is_open = 1
        FROM sys.conversation_endpoints
        WHERE conversation_handle = @handle AND state NOT IN ('CD', 'DO');
        IF @is_open = 1
        BEGIN
            EXEC [ssbroker_internal].[check_unread]
                @handle, @queue OUTPUT, @has_unread OUTPUT, @error OUTPUT, @has_timer OUTPUT, @notices OUTPUT;
            IF @error IS NULL AND @has_unread = 0 SET @is_taken = 1;
        END
        -- DROP SERVICE and NEW_BROKER also remove the endpoint, with its unread message.
        ELSE IF EXISTS (SELECT 1 FROM sys.services WITH (NOLOCK) WHERE service_id = @service)
            SELECT @is_taken = 1
            FROM sys.databases WITH (NOLOCK)
            WHERE database_id = DB_ID() AND service_broker_guid = @broker;

        IF @is_taken = 1 AND @is_kept = 0
            DELETE r
            FROM [ssbroker_internal].[rejections] AS r WITH (ROWLOCK, FORCESEEK)
            WHERE noted = @noted AND conversation_handle = @handle;

        -- -8489: an expired lifetime is routine, so those errors must not pile up for a day.
        DECLARE @hours int = IIF(@error LIKE N'%<Code>-8489<%', 1, 24);
        IF @has_unread = 0 AND @has_timer = 0 AND (@error IS NULL OR @noted <= DATEADD(hour, -@hours, SYSUTCDATETIME()))
        BEGIN
            IF @error IS NOT NULL
                IF NOT EXISTS (
                    SELECT 1
                    FROM [ssbroker_internal].[rejections] WITH (NOLOCK)
                    WHERE conversation_handle = @handle
                        AND error_code = TRY_CAST([ssbroker_internal].[error_part](@error, N'Code') AS int))
                    PRINT [ssbroker_internal].[removal_notice](@handle, @error);
            IF @notices IS NOT NULL PRINT @notices;
            IF @is_open = 1 END CONVERSATION @handle;
            DELETE u
            FROM [ssbroker_internal].[unread_errors] AS u WITH (ROWLOCK, FORCESEEK)
            WHERE conversation_handle = @handle;
            SET @is_closed = 1;
        END;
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
            EXEC [ssbroker_internal].[store_error] N'close_unread_error';
        END CATCH;
        THROW;
    END CATCH;
END;
GO
-- Like sweep_separate, for the unread errors. They have a line of their own, so that no failed dialog waits behind
-- them. Each is checked again after half of the time that it has waited, and at least every ten minutes.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[sweep_unread_errors] @more_at datetime2(3) OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    SET LOCK_TIMEOUT 0;
    DECLARE @now datetime2(3) = SYSUTCDATETIME(), @handle uniqueidentifier, @age int, @is_closed bit,
        @checked int = 0, @kept int = 0;
    SET @more_at = NULL;

    DECLARE due_errors CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT TOP (200) conversation_handle, DATEDIFF(second, noted, @now)
        FROM [ssbroker_internal].[unread_errors] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
        WHERE check_at <= @now
        ORDER BY check_at;
    OPEN due_errors;
    WHILE @more_at IS NULL
    BEGIN
        FETCH NEXT FROM due_errors INTO @handle, @age;
        IF @@FETCH_STATUS <> 0 BREAK;

        SET @is_closed = 0;
        BEGIN TRY
            -- The next check is set first, because this one can end in an error.
            UPDATE u
            SET check_at = DATEADD(second, IIF(@age < 1190, 5 + @age / 2, 600), @now)
            FROM [ssbroker_internal].[unread_errors] AS u WITH (ROWLOCK, FORCESEEK)
            WHERE conversation_handle = @handle;
            EXEC [ssbroker_internal].[close_unread_error] @handle, @is_closed OUTPUT;
        END TRY
        BEGIN CATCH
            IF [ssbroker_internal].[is_expected_in_sweep](ERROR_NUMBER()) = 0
                PRINT CONCAT(N'Cannot close conversation ', @handle, N': ', ERROR_MESSAGE(),
                    N' (error ', ERROR_NUMBER(), N' in ', ERROR_PROCEDURE(), N', line ', ERROR_LINE(), N')');
        END CATCH;

        SELECT @checked += 1, @kept += 1 - @is_closed;
        SET @more_at = [ssbroker_internal].[pause_sweep_until](@now, SYSUTCDATETIME(), @checked, @kept);
    END;
END;
GO
