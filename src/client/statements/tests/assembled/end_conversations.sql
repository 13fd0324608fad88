SET NOCOUNT ON;
DECLARE @outcome varchar(10) = 'active', @state char(2), @sent bigint, @pending bigint, @found uniqueidentifier,
    @moved bigint = 0, @stays_active bit = 0, @may_be_shared bit = 0;
DECLARE @owner nchar(8) = (
    SELECT LEFT(CONVERT(nchar(36), service_broker_guid), 8)
        FROM sys.databases WITH (NOLOCK)
        WHERE database_id = DB_ID()
);
DECLARE
    @initiator uniqueidentifier,
    @reads_pump int = CASE WHEN OBJECT_ID(N'ssbroker_internal.dialogs', N'U') IS NOT NULL
    THEN HAS_PERMS_BY_NAME(N'ssbroker_internal.dialogs', N'OBJECT', N'SELECT') END;
DECLARE
    @is_shared bit,
    @is_known bit,
    @conversation uniqueidentifier,
    @own_state char(2),
    @far_broker nvarchar(128),
    @far_procedure nvarchar(300),
    @asks_procedure int = CASE WHEN ISNULL(IS_MEMBER(N'db_owner'), 0) = 0
    THEN HAS_PERMS_BY_NAME(N'ssbroker.is_shared_dialog', N'OBJECT', N'EXECUTE') END;
DECLARE @position int = 0, @handle uniqueidentifier, @all_pending bigint, @is_none_shared bit = 0,
    @are_all_ended bit = 1;
DECLARE @unshared int;
IF @reads_pump = 1
    SELECT @unshared = COUNT(*)
    FROM (
        SELECT n
            FROM (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS digits (n)
            WHERE 16 * n < @count
    ) AS high
    JOIN (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS low (n)
    ON 16 * high.n + low.n < @count
    CROSS APPLY (
        SELECT TOP (1) e.conversation_id
            FROM sys.conversation_endpoints AS e WITH (NOLOCK)
            WHERE e.conversation_handle = CAST(SUBSTRING(@handles, 16 * (16 * high.n + low.n) + 1, 16) AS uniqueidentifier)
    ) AS own
    CROSS APPLY (
        SELECT TOP (1) e.conversation_handle, e.conversation_group_id
            FROM sys.conversation_endpoints AS e WITH (NOLOCK)
            WHERE e.conversation_id = own.conversation_id AND e.is_initiator = 1
    ) AS initiator
    WHERE CONVERT(nchar(36), initiator.conversation_group_id) NOT LIKE N'55B0C0DE-0004-%'
    AND NOT EXISTS (
        SELECT 1 FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK)
            WHERE d.conversation_handle = initiator.conversation_handle
    );
ELSE IF SCHEMA_ID(N'ssbroker_internal') IS NULL
    SELECT @unshared = COUNT(*)
    FROM (
        SELECT n
            FROM (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS digits (n)
            WHERE 16 * n < @count
    ) AS high
    JOIN (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS low (n)
    ON 16 * high.n + low.n < @count
    CROSS APPLY (
        SELECT TOP (1) e.conversation_id
            FROM sys.conversation_endpoints AS e WITH (NOLOCK)
            WHERE e.conversation_handle = CAST(SUBSTRING(@handles, 16 * (16 * high.n + low.n) + 1, 16) AS uniqueidentifier)
    ) AS own
    CROSS APPLY (
        SELECT TOP (1) e.conversation_handle, e.conversation_group_id
            FROM sys.conversation_endpoints AS e WITH (NOLOCK)
            WHERE e.conversation_id = own.conversation_id AND e.is_initiator = 1
    ) AS initiator
    WHERE CONVERT(nchar(36), initiator.conversation_group_id) NOT LIKE N'55B0C0DE-0004-%';
IF @unshared = @count
    SET @is_none_shared = 1;
IF IS_MEMBER(N'db_owner') = 1
    IF NOT EXISTS (SELECT 1 FROM sys.transmission_queue WITH (NOLOCK))
    SET @all_pending = 0;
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
        SET @may_be_shared = 0;
        SELECT @is_shared = 0, @conversation = NULL, @initiator = NULL, @own_state = NULL, @far_broker = NULL,
            @far_procedure = NULL, @is_known = 0;
        SELECT @conversation = conversation_id, @own_state = state, @far_broker = UPPER(far_broker_instance)
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE conversation_handle = @handle;
        SELECT
            @initiator = conversation_handle,
            @is_shared = CASE WHEN CONVERT(nchar(36), conversation_group_id) LIKE N'55B0C0DE-0004-____-____-' + @owner + N'%'
            THEN 1 ELSE 0 END
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE conversation_id = @conversation AND is_initiator = 1;
        IF @is_shared = 0 AND @reads_pump = 1
            IF EXISTS (SELECT 1 FROM [ssbroker_internal].[dialogs] WITH (NOLOCK) WHERE conversation_handle = @initiator)
            SET @is_shared = 1;
        IF @initiator IS NOT NULL AND (@reads_pump = 1 OR SCHEMA_ID(N'ssbroker_internal') IS NULL)
            SET @is_known = 1;
        IF @is_shared = 0 AND @asks_procedure = 1
            EXEC [ssbroker].[is_shared_dialog] @handle, @is_shared OUTPUT;
        IF LEFT(@far_broker, 8) = @owner AND (@asks_procedure = 1 OR IS_MEMBER(N'db_owner') = 1)
            SET @is_known = 1;
        IF @is_shared = 0 AND @initiator IS NULL AND @far_broker IS NOT NULL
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
                    @reads_pump int = CASE WHEN OBJECT_ID(N''ssbroker_internal.dialogs'', N''U'') IS NOT NULL
                    THEN HAS_PERMS_BY_NAME(N''ssbroker_internal.dialogs'', N''OBJECT'', N''SELECT'') END;
                SELECT
                    @initiator = conversation_handle,
                    @is_shared = CASE WHEN CONVERT(nchar(36), conversation_group_id) LIKE N''55B0C0DE-0004-____-____-'' + @owner + N''%''
                    THEN 1 ELSE 0 END
                    FROM sys.conversation_endpoints WITH (NOLOCK)
                    WHERE conversation_id = @conversation AND is_initiator = 1;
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
            END CATCH;
        END;
        SET @may_be_shared = CASE WHEN @is_shared = 0 AND @is_known = 0 AND ISNULL(@own_state, 'CO') NOT IN ('DI', 'ER')
            THEN 1 ELSE 0 END;
        IF @is_shared = 1 AND ISNULL(@own_state, 'CO') NOT IN ('DI', 'ER')
            SET @outcome = 'shared';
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
                IF IS_MEMBER(N'db_owner') = 1
                    SELECT @pending = COUNT_BIG(*)
                    FROM sys.transmission_queue WITH (NOLOCK)
                    WHERE conversation_handle = @handle AND is_conversation_error = 0 AND is_end_of_dialog = 0;
                ELSE IF HAS_PERMS_BY_NAME(N'ssbroker.count_pending', N'OBJECT', N'EXECUTE') = 1
                    EXEC [ssbroker].[count_pending] @handle, @pending OUTPUT;
            END;
            IF ISNULL(@pending, 1) > 0
            BEGIN
                SELECT @state = state, @sent = send_sequence
                    FROM sys.conversation_endpoints WITH (NOLOCK)
                    WHERE conversation_handle = @handle;
                IF @pending IS NULL AND (@sent = 0 OR (@state = 'DI' AND GET_TRANSMISSION_STATUS(@handle) = N''))
                    SET @pending = 0;
                IF @state IN ('SO', 'CO') SET @pending = 0;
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
                END CONVERSATION @handle;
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
