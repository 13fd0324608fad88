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
DECLARE @position int = 0, @handle uniqueidentifier, @all_pending bigint, @are_all_ended bit = 1;
DECLARE @checked TABLE (
    handle uniqueidentifier NOT NULL PRIMARY KEY,
        initiator uniqueidentifier NULL,
        is_shared int NOT NULL
);
DECLARE @are_initiators bit;
SELECT @are_initiators = is_initiator, @far_broker = UPPER(far_broker_instance)
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = CAST(SUBSTRING(@handles, 1, 16) AS uniqueidentifier);
IF @asks_procedure = 1 AND HAS_PERMS_BY_NAME(N'ssbroker_internal.check_sharing', N'OBJECT', N'EXECUTE') = 1
    INSERT INTO @checked (handle, is_shared)
    EXEC [ssbroker_internal].[check_sharing] @handles, @count;
ELSE IF @reads_pump = 1 OR SCHEMA_ID(N'ssbroker_internal') IS NULL
BEGIN
    IF @are_initiators = 1
        INSERT INTO @checked (handle, initiator, is_shared)
        SELECT DISTINCT own.conversation_handle, own.conversation_handle,
        CASE WHEN CONVERT(nchar(36), own.conversation_group_id) LIKE (N'55B0C0DE-0004-____-____-' + @owner + N'%') COLLATE Latin1_General_BIN2 THEN 1 ELSE 0 END
        FROM (
            SELECT n
                FROM (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS digits (n)
                WHERE 16 * n < @count
        ) AS high
        JOIN (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS low (n)
        ON 16 * high.n + low.n < @count
        CROSS APPLY (
            SELECT TOP (1) e.conversation_handle, e.conversation_id, e.conversation_group_id, e.is_initiator,
                UPPER(e.far_broker_instance) AS far_broker
                FROM sys.conversation_endpoints AS e WITH (NOLOCK)
                WHERE e.conversation_handle = CAST(SUBSTRING(@handles, 16 * (16 * high.n + low.n) + 1, 16) AS uniqueidentifier)
        ) AS own
        WHERE own.is_initiator = 1;
    ELSE IF LEFT(@far_broker, 8) = @owner
        INSERT INTO @checked (handle, initiator, is_shared)
        SELECT DISTINCT own.conversation_handle, i.conversation_handle,
        CASE WHEN CONVERT(nchar(36), i.conversation_group_id) LIKE (N'55B0C0DE-0004-____-____-' + @owner + N'%') COLLATE Latin1_General_BIN2 THEN 1 ELSE 0 END
        FROM (
            SELECT n
                FROM (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS digits (n)
                WHERE 16 * n < @count
        ) AS high
        JOIN (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS low (n)
        ON 16 * high.n + low.n < @count
        CROSS APPLY (
            SELECT TOP (1) e.conversation_handle, e.conversation_id, e.conversation_group_id, e.is_initiator,
                UPPER(e.far_broker_instance) AS far_broker
                FROM sys.conversation_endpoints AS e WITH (NOLOCK)
                WHERE e.conversation_handle = CAST(SUBSTRING(@handles, 16 * (16 * high.n + low.n) + 1, 16) AS uniqueidentifier)
        ) AS own
        JOIN sys.conversation_endpoints AS i WITH (NOLOCK) ON i.conversation_id = own.conversation_id
        WHERE i.is_initiator = 1;
    IF @reads_pump = 1
        UPDATE c SET is_shared = 1
        FROM @checked AS c
        JOIN [ssbroker_internal].[dialogs] AS d WITH (NOLOCK, FORCESEEK) ON d.conversation_handle = c.initiator;
END;
IF @are_initiators = 0 AND LEFT(@far_broker, 8) <> @owner
BEGIN
    SELECT @far_procedure = QUOTENAME(name) + N'.sys.sp_executesql'
        FROM sys.databases WITH (NOLOCK)
        WHERE CONVERT(nchar(36), service_broker_guid) = @far_broker AND database_id <> DB_ID() AND HAS_DBACCESS(name) = 1;
    IF @far_procedure IS NOT NULL
    BEGIN TRY
        DECLARE @conversations varbinary(max) = 0x, @far_target uniqueidentifier;
        DECLARE far_dialogs CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
            SELECT own.conversation_handle, own.conversation_id
            FROM (
                SELECT n
                    FROM (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS digits (n)
                    WHERE 16 * n < @count
            ) AS high
            JOIN (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS low (n)
            ON 16 * high.n + low.n < @count
            CROSS APPLY (
                SELECT TOP (1) e.conversation_handle, e.conversation_id, e.conversation_group_id, e.is_initiator,
                    UPPER(e.far_broker_instance) AS far_broker
                    FROM sys.conversation_endpoints AS e WITH (NOLOCK)
                    WHERE e.conversation_handle = CAST(SUBSTRING(@handles, 16 * (16 * high.n + low.n) + 1, 16) AS uniqueidentifier)
            ) AS own
            WHERE own.is_initiator = 0 AND own.far_broker = @far_broker;
        OPEN far_dialogs;
        WHILE 1 = 1
        BEGIN
            FETCH NEXT FROM far_dialogs INTO @far_target, @conversation;
            IF @@FETCH_STATUS <> 0
                BREAK;
            SET @conversations += CAST(@far_target AS binary(16)) + CAST(@conversation AS binary(16));
        END;
        DEALLOCATE far_dialogs;
        INSERT INTO @checked (handle, is_shared)
            EXEC @far_procedure N'SET NOCOUNT ON;
        DECLARE @owner nchar(8) = (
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
        DECLARE @count int = DATALENGTH(@conversations) / 32;
        DECLARE @found TABLE (handle uniqueidentifier NOT NULL, initiator uniqueidentifier NOT NULL, is_shared int NOT NULL);
        IF @reads_pump = 1 OR SCHEMA_ID(N''ssbroker_internal'') IS NULL
            INSERT INTO @found (handle, initiator, is_shared)
            SELECT listed.handle, i.conversation_handle,
            CASE WHEN CONVERT(nchar(36), i.conversation_group_id) LIKE (N''55B0C0DE-0004-____-____-'' + @owner + N''%'') COLLATE Latin1_General_BIN2 THEN 1 ELSE 0 END
            FROM (
                SELECT CAST(SUBSTRING(@conversations, 32 * (16 * high.n + low.n) + 1, 16) AS uniqueidentifier),
                    CAST(SUBSTRING(@conversations, 32 * (16 * high.n + low.n) + 17, 16) AS uniqueidentifier)
                    FROM (
                        SELECT n
                            FROM (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS digits (n)
                            WHERE 16 * n < @count
                    ) AS high
                    JOIN (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS low (n)
                    ON 16 * high.n + low.n < @count
            ) AS listed (handle, conversation_id)
            JOIN sys.conversation_endpoints AS i WITH (NOLOCK) ON i.conversation_id = listed.conversation_id
            WHERE i.is_initiator = 1;
        IF @reads_pump = 1
            UPDATE f SET is_shared = 1
            FROM @found AS f
            JOIN [ssbroker_internal].[dialogs] AS d WITH (NOLOCK, FORCESEEK) ON d.conversation_handle = f.initiator;
        SELECT DISTINCT handle, is_shared FROM @found;', N'@conversations varbinary(max)', @conversations;
    END TRY
    BEGIN CATCH
        IF XACT_STATE() <> 1
            THROW;
        SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
            ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
    END CATCH;
END;
DECLARE @is_none_shared bit = 0, @are_hidden bit = 0;
IF (SELECT COUNT(*) FROM @checked WHERE is_shared = 0) = @count
    SET @is_none_shared = 1;
ELSE IF @count <= 256 AND @are_initiators = 0 AND LEFT(@far_broker, 8) = @owner
    AND SCHEMA_ID(N'ssbroker_internal') IS NULL AND ISNULL(@asks_procedure, 0) = 0
    AND ISNULL(IS_MEMBER(N'db_owner'), 0) = 0 AND NOT EXISTS (SELECT 1 FROM @checked)
    SET @are_hidden = 1;
BEGIN TRY
    DECLARE @ending varbinary(max) = @handles;
    IF HAS_PERMS_BY_NAME(N'ssbroker_internal.note_guarded_ends', N'OBJECT', N'EXECUTE') = 1
        EXEC [ssbroker_internal].[note_guarded_ends] @ending, @count, 0;
END TRY
BEGIN CATCH
    IF XACT_STATE() <> 1
        THROW;
    SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
        ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
END CATCH;
DECLARE @checks_stored bit = CASE WHEN 'CO' = 'CO' THEN 1 ELSE 0 END;
IF IS_MEMBER(N'db_owner') = 1
BEGIN
    IF NOT EXISTS (SELECT 1 FROM sys.transmission_queue WITH (NOLOCK))
        SET @all_pending = 0;
    IF @all_pending = 0 AND @checks_stored = 1 AND OBJECT_ID(N'ssbroker.work_items', N'U') IS NOT NULL
        IF EXISTS (SELECT 1 FROM [ssbroker].[work_items] WITH (NOLOCK))
        SET @all_pending = NULL;
    IF @all_pending = 0 AND @checks_stored = 1 AND OBJECT_ID(N'ssbroker.retries', N'U') IS NOT NULL
        IF EXISTS (SELECT 1 FROM [ssbroker].[retries] WITH (NOLOCK))
        SET @all_pending = NULL;
END
ELSE IF @count > 1 AND HAS_PERMS_BY_NAME(N'ssbroker.any_pending', N'OBJECT', N'EXECUTE') = 1
    EXEC [ssbroker].[any_pending] @checks_stored, @all_pending OUTPUT;
WHILE @position < @count
BEGIN
    SELECT
        @handle = CAST(SUBSTRING(@handles, 16 * @position + 1, 16) AS uniqueidentifier),
        @outcome = 'active',
        @state = 'CO',
        @sent = NULL,
        @pending = @all_pending,
        @found = NULL;
    IF @is_none_shared = 0
    BEGIN
        SELECT @may_be_shared = 0, @is_shared = NULL;
        IF @are_hidden = 1
            SELECT @is_shared = 0, @may_be_shared = CASE WHEN state IN ('DI', 'ER') THEN 0 ELSE 1 END
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE conversation_handle = @handle AND is_initiator = 0 AND LEFT(UPPER(far_broker_instance), 8) = @owner;
        ELSE
            SELECT @is_shared = is_shared FROM @checked WHERE handle = @handle;
        IF @is_shared IS NULL
        BEGIN
            SELECT @is_shared = 0, @may_be_shared = 0, @conversation = NULL, @initiator = NULL, @initiator_group = NULL,
                @own_state = NULL, @far_broker = NULL, @far_procedure = NULL, @is_known = 0, @is_found = 0;
            SELECT @conversation = conversation_id, @own_state = state, @far_broker = UPPER(far_broker_instance),
                @initiator = CASE WHEN is_initiator = 1 THEN conversation_handle END,
                @initiator_group = CASE WHEN is_initiator = 1 THEN conversation_group_id END
                FROM sys.conversation_endpoints WITH (NOLOCK)
                WHERE conversation_handle = @handle;
            IF ISNULL(@own_state, 'CO') NOT IN ('DI', 'ER')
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
        END
        ELSE IF @is_shared = 1
        BEGIN
            IF NOT EXISTS (
                SELECT 1 FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle AND state IN ('DI', 'ER')
            )
                SET @outcome = 'shared';
        END;
    END;
    IF @outcome = 'active'
        AND EXISTS (SELECT 1 FROM [ssbroker].[retries] WITH (NOLOCK) WHERE conversation_handle = @handle)
        SET @outcome = 'unread';
    IF @outcome = 'active'
    BEGIN
        SAVE TRANSACTION ssb_before_end;
        BEGIN TRY
            IF @pending IS NULL
            BEGIN
                SELECT @state = state, @sent = send_sequence
                    FROM sys.conversation_endpoints WITH (NOLOCK)
                    WHERE conversation_handle = @handle;
                IF @sent = 0 OR (@sent > 0 AND @state IN ('SO', 'CO'))
                    SET @pending = 0;
                ELSE
                BEGIN
                    IF IS_MEMBER(N'db_owner') = 1
                        SELECT @pending = COUNT_BIG(*)
                        FROM sys.transmission_queue WITH (NOLOCK)
                        WHERE conversation_handle = @handle AND is_conversation_error = 0 AND is_end_of_dialog = 0;
                    ELSE IF HAS_PERMS_BY_NAME(N'ssbroker.count_pending', N'OBJECT', N'EXECUTE') = 1
                        EXEC [ssbroker].[count_pending] @handle, @pending OUTPUT;
                    IF @pending IS NULL AND (@state IN ('SO', 'CO') OR (@state = 'DI' AND GET_TRANSMISSION_STATUS(@handle) = N''))
                        SET @pending = 0;
                END;
            END;
            RECEIVE TOP (1) @found = conversation_handle FROM [dbo].[Orders] WHERE conversation_handle = @handle;
            IF @found IS NOT NULL
                SET @outcome = 'unread';
            ELSE IF @stays_active = 1
                SET @outcome = 'active';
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
                BEGIN TRY
                    END CONVERSATION @handle;
                END TRY
                BEGIN CATCH
                    DECLARE @is_slot_ended bit = 0;
                    IF ERROR_NUMBER() <> 8426 AND XACT_STATE() = 1
                        IF HAS_PERMS_BY_NAME(N'ssbroker_internal.end_slot_dialog', N'OBJECT', N'EXECUTE') = 1
                        EXEC [ssbroker_internal].[end_slot_dialog] @handle, @is_slot_ended OUTPUT;
                    IF @is_slot_ended = 0
                        THROW;
                END CATCH;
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
    IF @outcome <> 'ended' OR @may_be_shared = 1
    BEGIN
        SELECT @position AS position, @outcome AS outcome, @may_be_shared AS may_be_shared;
        IF @outcome <> 'ended'
            SET @are_all_ended = 0;
    END;
    SET @position += 1;
END;
-- parameter @count int
-- parameter @handles varbinary(max)
