SET NOCOUNT ON;
DECLARE @outcome nvarchar(10) = 'active', @state char(2), @sent bigint, @pending bigint, @found uniqueidentifier,
    @moved bigint = 0, @stays_active bit = 0, @may_be_shared bit = 0;
DECLARE @owner nchar(8) = (
    SELECT LEFT(CONVERT(nchar(36), service_broker_guid), 8)
        FROM sys.databases WITH (NOLOCK)
        WHERE database_id = DB_ID()
);
DECLARE
    @initiator uniqueidentifier,
    @initiator_group uniqueidentifier,
    @stored uniqueidentifier,
    @reads_pump int = CASE WHEN OBJECT_ID(N'ssbroker_internal.dialogs', N'U') IS NOT NULL
    THEN HAS_PERMS_BY_NAME(N'ssbroker_internal.dialogs', N'OBJECT', N'SELECT') END;
DECLARE
    @is_shared bit,
    @is_known bit,
    @is_found int,
    @conversation uniqueidentifier,
    @own_state char(2),
    @far_broker nvarchar(128),
    @far_procedure nvarchar(300),
    @asks_procedure int = CASE WHEN ISNULL(IS_MEMBER(N'db_owner'), 0) = 0
    THEN HAS_PERMS_BY_NAME(N'ssbroker.is_shared_dialog', N'OBJECT', N'EXECUTE') END;
SET @state = 'CO';
SELECT @is_shared = 0, @may_be_shared = 0, @conversation = NULL, @initiator = NULL, @initiator_group = NULL,
    @own_state = NULL, @far_broker = NULL, @far_procedure = NULL, @is_known = 0, @is_found = 0;
SELECT @conversation = conversation_id, @own_state = state, @far_broker = UPPER(far_broker_instance),
    @initiator = CASE WHEN is_initiator = 1 THEN conversation_handle END,
    @initiator_group = CASE WHEN is_initiator = 1 THEN conversation_group_id END
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle;
IF 1 = 1
BEGIN
    IF @asks_procedure = 1
        EXEC @is_found = [ssbroker].[is_shared_dialog] @handle, @is_shared OUTPUT;
    IF @is_found = 1
        SET @is_known = 1;
    ELSE IF @is_shared = 0 AND @conversation IS NOT NULL
        AND 0 = CASE WHEN @initiator IS NULL AND LEN(@far_broker) = 36 AND LEFT(@far_broker, 8) <> @owner
        THEN 1 ELSE 0 END
    BEGIN
        IF @initiator IS NULL AND @reads_pump = 1
        BEGIN
            SET @stored = (
                SELECT TOP (1) conversation_handle
                    FROM [ssbroker_internal].[dialogs] WITH (NOLOCK)
                    WHERE conversation_id = @conversation
            );
            IF @stored IS NOT NULL
                SELECT @initiator = conversation_handle, @is_shared = 1
                FROM sys.conversation_endpoints WITH (NOLOCK)
                WHERE conversation_handle = @stored;
        END;
        IF @initiator IS NULL
            SELECT @initiator = conversation_handle, @initiator_group = conversation_group_id
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE conversation_id = @conversation AND is_initiator = 1;
        IF CONVERT(nchar(36), @initiator_group) LIKE (N'55B0C0DE-0004-____-____-' + @owner + N'%') COLLATE Latin1_General_BIN2
            SET @is_shared = 1;
        IF @is_shared = 0 AND @reads_pump = 1
            IF EXISTS (SELECT 1 FROM [ssbroker_internal].[dialogs] WITH (NOLOCK) WHERE conversation_handle = @initiator)
            SET @is_shared = 1;
        IF @initiator IS NOT NULL AND (@reads_pump = 1 OR SCHEMA_ID(N'ssbroker_internal') IS NULL)
            SET @is_known = 1;
    END;
    IF LEFT(@far_broker, 8) = @owner AND ((@asks_procedure = 1 AND @is_found = 0) OR IS_MEMBER(N'db_owner') = 1)
        SET @is_known = 1;
    IF @is_shared = 0 AND @is_found <> 1 AND @initiator IS NULL AND LEFT(@far_broker, 8) <> @owner
    BEGIN
        SELECT @far_procedure = QUOTENAME(name) + N'.sys.sp_executesql'
            FROM sys.databases WITH (NOLOCK)
            WHERE CONVERT(nchar(36), service_broker_guid) = @far_broker AND database_id <> DB_ID() AND HAS_DBACCESS(name) = 1;
        IF @far_procedure IS NOT NULL
        BEGIN TRY
            EXEC @far_procedure N'DECLARE @owner nchar(8) = (
                SELECT LEFT(CONVERT(nchar(36), service_broker_guid), 8)
                    FROM sys.databases WITH (NOLOCK)
                    WHERE database_id = DB_ID()
            );
            DECLARE
                @initiator uniqueidentifier,
                @initiator_group uniqueidentifier,
                @stored uniqueidentifier,
                @reads_pump int = CASE WHEN OBJECT_ID(N''ssbroker_internal.dialogs'', N''U'') IS NOT NULL
                THEN HAS_PERMS_BY_NAME(N''ssbroker_internal.dialogs'', N''OBJECT'', N''SELECT'') END;
            IF @initiator IS NULL AND @reads_pump = 1
            BEGIN
                SET @stored = (
                    SELECT TOP (1) conversation_handle
                        FROM [ssbroker_internal].[dialogs] WITH (NOLOCK)
                        WHERE conversation_id = @conversation
                );
                IF @stored IS NOT NULL
                    SELECT @initiator = conversation_handle, @is_shared = 1
                    FROM sys.conversation_endpoints WITH (NOLOCK)
                    WHERE conversation_handle = @stored;
            END;
            IF @initiator IS NULL
                SELECT @initiator = conversation_handle, @initiator_group = conversation_group_id
                FROM sys.conversation_endpoints WITH (NOLOCK)
                WHERE conversation_id = @conversation AND is_initiator = 1;
            IF CONVERT(nchar(36), @initiator_group) LIKE (N''55B0C0DE-0004-____-____-'' + @owner + N''%'') COLLATE Latin1_General_BIN2
                SET @is_shared = 1;
            IF @is_shared = 0 AND @reads_pump = 1
                IF EXISTS (SELECT 1 FROM [ssbroker_internal].[dialogs] WITH (NOLOCK) WHERE conversation_handle = @initiator)
                SET @is_shared = 1;
            IF @initiator IS NOT NULL AND (@reads_pump = 1 OR SCHEMA_ID(N''ssbroker_internal'') IS NULL)
                SET @is_known = 1;',
                N'@conversation uniqueidentifier, @is_shared bit OUTPUT, @is_known bit OUTPUT',
                @conversation, @is_shared OUTPUT, @is_known OUTPUT;
        END TRY
        BEGIN CATCH
            IF XACT_STATE() <> 1
                THROW;
            SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
                ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
        END CATCH;
    END;
    IF @is_shared = 1
        SET @outcome = 'shared';
    ELSE IF @is_known = 0 AND ISNULL(@own_state, 'CO') NOT IN ('DI', 'ER')
        SET @may_be_shared = 1;
END;
IF @outcome = 'active'
    AND EXISTS (SELECT 1 FROM [ssbroker].[retries] WITH (NOLOCK) WHERE conversation_handle = @handle)
    SET @outcome = 'unread';
IF @outcome = 'active'
BEGIN
    BEGIN TRY
        DECLARE @ending varbinary(max) = CAST(@handle AS binary(16));
        IF HAS_PERMS_BY_NAME(N'ssbroker_internal.note_guarded_ends', N'OBJECT', N'EXECUTE') = 1
            EXEC [ssbroker_internal].[note_guarded_ends] @ending, 1, 0;
    END TRY
    BEGIN CATCH
        IF XACT_STATE() <> 1
            THROW;
        SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
            ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
    END CATCH;
    DECLARE @unread TABLE (
        conversation_group_id uniqueidentifier,
            message_sequence_number bigint,
            service_name nvarchar(512),
            service_contract_name nvarchar(256),
            message_type_name nvarchar(256),
            message_body varbinary(max)
    );
    DECLARE @error_body varbinary(max), @later_error varbinary(max), @store_failure nvarchar(2048);
    SAVE TRANSACTION ssb_before_end;
    BEGIN TRY
        IF @pending IS NULL
        BEGIN
            SELECT @state = state, @sent = send_sequence
                FROM sys.conversation_endpoints WITH (NOLOCK)
                WHERE conversation_handle = @handle;
            IF @sent = 0 OR (@sent > 0 AND 1 = 0)
                SET @pending = 0;
            ELSE
            BEGIN
                IF IS_MEMBER(N'db_owner') = 1
                    SELECT @pending = COUNT_BIG(*)
                    FROM sys.transmission_queue WITH (NOLOCK)
                    WHERE conversation_handle = @handle AND is_conversation_error = 0 AND is_end_of_dialog = 0;
                ELSE IF HAS_PERMS_BY_NAME(N'ssbroker.count_pending', N'OBJECT', N'EXECUTE') = 1
                    EXEC [ssbroker].[count_pending] @handle, @pending OUTPUT;
                IF @pending IS NULL AND (1 = 0 OR (@state = 'DI' AND GET_TRANSMISSION_STATUS(@handle) = N''))
                    SET @pending = 0;
            END;
        END;
        DECLARE @keeps bit = ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'INSERT'), 0);
        DECLARE @most int = CASE WHEN @keeps = 1 THEN 2147483647 ELSE 4 END;
        RECEIVE TOP (@most) conversation_group_id, message_sequence_number, service_name, service_contract_name,
            message_type_name, message_body
            FROM [dbo].[Orders] INTO @unread
            WHERE conversation_handle = @handle;
        IF @keeps = 0 AND EXISTS (SELECT 1 FROM @unread WHERE message_type_name NOT IN (N'http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog', N'http://schemas.microsoft.com/SQL/ServiceBroker/Error', N'http://schemas.microsoft.com/SQL/ServiceBroker/DialogTimer'))
            SET @found = @handle;
        IF @found IS NOT NULL
            SET @outcome = 'unread';
        ELSE IF ISNULL(@pending, 1) > 0
            SET @outcome = 'pending';
        ELSE
        BEGIN
            IF @state = 'ER'
            BEGIN
                BEGIN TRY
                    IF HAS_PERMS_BY_NAME(N'ssbroker_internal.keep_error', N'OBJECT', N'EXECUTE') = 1
                        EXEC [ssbroker_internal].[keep_error] @handle, NULL, 0, 1, NULL;
                END TRY
                BEGIN CATCH
                    IF XACT_STATE() <> 1
                        THROW;
                    SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
                        ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
                END CATCH;
            END;
            SELECT TOP (1) @error_body = message_body
                FROM @unread
                WHERE message_type_name = N'http://schemas.microsoft.com/SQL/ServiceBroker/Error'
                ORDER BY CHARINDEX(N'<Code>-', CAST(message_body AS nvarchar(max)));
            IF @error_body IS NOT NULL
            BEGIN
                SELECT @later_error = message_body
                    FROM @unread
                    WHERE message_type_name = N'http://schemas.microsoft.com/SQL/ServiceBroker/Error'
                    AND message_body <> @error_body;
                BEGIN TRY
                    IF HAS_PERMS_BY_NAME(N'ssbroker_internal.keep_error', N'OBJECT', N'EXECUTE') = 1
                        EXEC [ssbroker_internal].[keep_error] @handle, @error_body, 1, 0;
                END TRY
                BEGIN CATCH
                    IF XACT_STATE() <> 1
                        THROW;
                    SET @store_failure = ERROR_MESSAGE();
                    SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
                        ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
                END CATCH;
            END;
            END CONVERSATION @handle WITH ERROR = @code DESCRIPTION = @text;
            IF @keeps = 1
            BEGIN
                INSERT INTO [ssbroker].[dead_letters] (
                    parked, queue_name, conversation_handle, attempts, cause, reason, conversation_group_id,
                        message_sequence_number, service_name, service_contract_name, message_type_name, message_body
                )
                    SELECT SYSUTCDATETIME(), @queue, @handle, 0, N'conversation_ended',
                    LEFT(N'its conversation was ended with an error: ' + @text, 2000), conversation_group_id,
                    message_sequence_number, service_name, service_contract_name, message_type_name, message_body
                    FROM @unread
                    WHERE message_type_name NOT IN (N'http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog', N'http://schemas.microsoft.com/SQL/ServiceBroker/Error', N'http://schemas.microsoft.com/SQL/ServiceBroker/DialogTimer')
                    ORDER BY message_sequence_number;
                SET @moved = @@ROWCOUNT;
            END;
            SET @outcome = 'ended';
        END;
        IF @outcome <> 'ended'
        BEGIN
            BEGIN TRY
                ROLLBACK TRANSACTION ssb_before_end;
            END TRY
            BEGIN CATCH
                IF @@TRANCOUNT > 0
                    ROLLBACK TRANSACTION;
                THROW;
            END CATCH;
            SAVE TRANSACTION ssb_before_end;
        END;
    END TRY
    BEGIN CATCH
        IF XACT_STATE() = 1
        BEGIN
            BEGIN TRY
                ROLLBACK TRANSACTION ssb_before_end;
            END TRY
            BEGIN CATCH
                IF @@TRANCOUNT > 0
                    ROLLBACK TRANSACTION;
                THROW;
            END CATCH;
            SAVE TRANSACTION ssb_before_end;
        END;
        IF ERROR_NUMBER() <> 8426
            THROW;
        SET @outcome = 'ended';
    END CATCH;
END;
SELECT @outcome AS outcome, @moved AS dead_letters, @may_be_shared AS may_be_shared, @error_body AS error_body, @later_error AS later_error, @store_failure AS store_failure;
-- parameter @handle uniqueidentifier
-- parameter @queue nvarchar(300)
-- parameter @code int
-- parameter @text nvarchar(3000)
