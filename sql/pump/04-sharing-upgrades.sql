-- Upgrades of the rule for targets: which services stay shared when the rule becomes stricter. They read the old
-- objects, and so run before 04-targets.sql replaces those.

-- The upgrade to version 5 exempts a target with an activation procedure if it has consumed two messages of a dialog
-- that is still open. This runs only before the rule has existed, and not when one of its two functions has been
-- dropped.
IF OBJECT_ID(N'ssbroker_internal.pump', N'P') IS NOT NULL AND OBJECT_ID(N'ssbroker_internal.target_rule', N'FN') IS NULL
    AND OBJECT_ID(N'ssbroker_internal.follows_rule', N'FN') IS NULL
BEGIN
    INSERT INTO [ssbroker_internal].[explained_ends] (conversation_handle, noted)
    SELECT DISTINCT conversation_handle, SYSUTCDATETIME()
    FROM [ssbroker_internal].[dialogs] WITH (NOLOCK)
    WHERE is_retired = 1
        AND conversation_handle NOT IN (SELECT conversation_handle FROM [ssbroker_internal].[explained_ends]);

    DECLARE @service nvarchar(256), @service_id int, @queue nvarchar(600), @sql nvarchar(max);
    DECLARE activated CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT s.name, s.service_id, QUOTENAME(SCHEMA_NAME(q.schema_id)) + N'.' + QUOTENAME(q.name)
        FROM sys.services AS s
        JOIN sys.service_queues AS q ON q.object_id = s.service_queue_id
        WHERE q.activation_procedure IS NOT NULL
            AND [ssbroker_internal].[is_reserved](s.name) = 0
            AND s.service_id IN (SELECT service_id FROM sys.service_contract_usages);
    OPEN activated;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM activated INTO @service, @service_id, @queue;
        IF @@FETCH_STATUS <> 0 BREAK;

        -- The endpoints are read before the queue, so that a message that arrives in between does not count as
        -- consumed. The statuses 0 and 3 are retained copies.
        SET @sql = N'
            DECLARE @reused TABLE (handle uniqueidentifier NOT NULL);
            INSERT INTO @reused
            SELECT conversation_handle
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE service_id = @service_id AND is_initiator = 0 AND state = ''CO'' AND receive_sequence >= 2;

            DELETE FROM @reused
            WHERE handle IN (
                SELECT conversation_handle
                FROM ' + @queue + N' WITH (NOLOCK)
                WHERE message_sequence_number IN (0, 1) AND status NOT IN (0, 3));

            IF EXISTS (
                    SELECT 1
                    FROM @reused AS r
                    JOIN sys.conversation_endpoints AS e WITH (NOLOCK) ON e.conversation_handle = r.handle
                    WHERE e.state = ''CO'')
                AND NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[targets] WHERE service_name = @service)
                INSERT INTO [ssbroker_internal].[targets] (service_name, setting)
                VALUES (@service, ''exempt'');';
        EXEC sp_executesql @sql, N'@service nvarchar(256), @service_id int', @service, @service_id;
        IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[targets] WHERE service_name = @service)
            PRINT CONCAT(N'The target ', @service,
                N' becomes separate, because it has an activation procedure. See ssbroker.set_target.');
    END;
END;
GO
-- The upgrade to version 12 stops no sender that is running. Before it, keys shared dialogs to every target, and so did
-- all messages to a watch or to a service elsewhere. Such a service stays shared if it is in use. A local target keeps
-- only its keys.
IF EXISTS (
    SELECT 1
    FROM sys.sql_modules
    WHERE object_id IN (OBJECT_ID(N'ssbroker_internal.relay'), OBJECT_ID(N'ssbroker_internal.pump'))
        AND ISNULL(
            TRY_CAST(
                SUBSTRING(definition, NULLIF(CHARINDEX(N'-- ssbroker schema version ', definition), 0) + 27, 3) AS int),
            1) < 12)
BEGIN TRY
    DECLARE @used TABLE (
        service nvarchar(256) COLLATE Latin1_General_BIN2 NOT NULL,
        instance nvarchar(128) NULL,
        is_open bit NOT NULL
    );
    DECLARE @kept TABLE (
        service nvarchar(256) COLLATE Latin1_General_BIN2 NOT NULL PRIMARY KEY,
        setting varchar(10) NOT NULL
    );

    -- The first mark in the group is for the dialogs of a pool, and the second for those of `ssbroker send --lines`.
    INSERT INTO @used
    SELECT DISTINCT far_service COLLATE Latin1_General_BIN2, far_broker_instance, 1
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE is_initiator = 1 AND state IN ('SO', 'CO') AND (
        CAST(conversation_group_id AS nchar(36)) LIKE N'55B0C0DE-0004-%'
        OR conversation_handle IN (
            SELECT d.conversation_handle
            FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK)
            JOIN [ssbroker_internal].[codes] AS c ON d.lane <> c.schedule_lane));
    INSERT INTO @used
    SELECT DISTINCT far_service COLLATE Latin1_General_BIN2, far_broker_instance, 0
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE is_initiator = 1 AND state = 'CO' AND CAST(conversation_group_id AS nchar(36)) LIKE N'55B0C0DF-%';

    INSERT INTO @used
    SELECT DISTINCT to_service_name, broker_instance, 0
    FROM [ssbroker_internal].[outgoing] WITH (NOLOCK);
    INSERT INTO @used
    SELECT DISTINCT to_service_name, NULL, 0
    FROM [ssbroker_internal].[scheduled] WITH (NOLOCK);
    INSERT INTO @used
    SELECT DISTINCT to_service_name COLLATE Latin1_General_BIN2, broker_instance, 0
    FROM [ssbroker].[delayed_messages] WITH (NOLOCK);
    IF OBJECT_ID(N'ssbroker_internal.schedules', N'U') IS NOT NULL
        INSERT INTO @used
        SELECT DISTINCT to_service_name, NULL, 0
        FROM [ssbroker_internal].[schedules] WITH (NOLOCK);

    INSERT INTO @used
    SELECT name, NULL, 0
    FROM sys.services WITH (NOLOCK)
    WHERE name LIKE N'//ssbroker/watch/%';

    DELETE FROM @used
    WHERE service = N'//ssbroker/pump' OR service IN (
        SELECT service_name
        FROM [ssbroker_internal].[targets] WITH (NOLOCK)
        WHERE setting IN ('shared', 'separate'));

    INSERT INTO @kept
    SELECT DISTINCT service, 'exempt'
    FROM @used
    WHERE ([ssbroker_internal].[is_reserved](service) = 1 OR [ssbroker_internal].[is_local](service, instance) = 0)
        AND service NOT IN (SELECT service_name FROM [ssbroker_internal].[targets] WITH (NOLOCK));
    INSERT INTO @kept
    SELECT DISTINCT service, 'keys'
    FROM @used
    WHERE is_open = 1
        AND service NOT IN (SELECT service FROM @kept)
        AND service NOT IN (
            -- A record decides nothing while its queue has an activation procedure.
            SELECT service_name
            FROM [ssbroker_internal].[targets] WITH (NOLOCK)
            WHERE setting <> 'recorded' OR [ssbroker_internal].[activation_procedure](service_name) IS NULL);

    UPDATE t
    SET setting = k.setting
    FROM @kept AS k
    JOIN [ssbroker_internal].[targets] AS t ON t.service_name = k.service;
    INSERT INTO [ssbroker_internal].[targets] (service_name, setting)
    SELECT service, setting
    FROM @kept
    WHERE service NOT IN (SELECT service_name FROM [ssbroker_internal].[targets]);

    DECLARE @notice nvarchar(1000);
    DECLARE notices CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT CONCAT(
            N'The service ', service, N' stays shared', IIF(setting = 'keys', N' for the keys of Rust senders', N''),
            N'. If its reader ends conversations, run: EXEC ssbroker.set_target N''', REPLACE(service, N'''', N''''''),
            N''', N''separate'';')
        FROM @kept
        ORDER BY service;
    OPEN notices;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM notices INTO @notice;
        IF @@FETCH_STATUS <> 0 BREAK;
        PRINT @notice;
    END;
END TRY
BEGIN CATCH
    -- A lock timeout would end only its statement, and the upgrade would go on without those services.
    THROW;
END CATCH;
GO
