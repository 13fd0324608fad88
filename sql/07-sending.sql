-- Tables and procedures of the client library's sending half: what was given up, what was sent under an identifier, and
-- the right to see what is still on its way.
--
-- Run it in the database of the sending service, as a member of db_owner. A sender then needs INSERT on ssbroker.unsent,
-- SELECT, INSERT and DELETE on ssbroker.sent_messages, and EXECUTE on count_pending and pending_messages if it is no member of
-- db_owner. A consumer outside db_owner needs EXECUTE on is_shared_dialog.
-- Plain sending does without all of it.
--
-- Other statements queue up behind a change that waits for a table, so the script waits five seconds at most for a lock.
-- After error 1222, run it again.
SET LOCK_TIMEOUT 5000;
-- The script does nothing where a later version has run, so that a rollback of your program keeps the newer objects.
IF EXISTS (SELECT 1 FROM sys.sql_modules WHERE object_id = OBJECT_ID(N'ssbroker.count_pending')
    AND SUBSTRING(definition, NULLIF(CHARINDEX(N'-- ssbroker schema version ', definition), 0), 30) > N'-- ssbroker schema version 005')
BEGIN
    PRINT N'Skipped sql/07-sending.sql, because the database has a later version of its objects.';
    SET NOEXEC ON;
END;
GO
IF SCHEMA_ID(N'ssbroker') IS NULL AND IS_MEMBER(N'db_owner') = 1 EXEC (N'CREATE SCHEMA [ssbroker] AUTHORIZATION [dbo]');
IF SCHEMA_ID(N'ssbroker') IS NULL EXEC (N'CREATE SCHEMA [ssbroker]');
GO
-- Messages that were sent on a dialog that then failed for good, or that were refused when their time had come.
IF OBJECT_ID(N'ssbroker.unsent', N'U') IS NULL
    CREATE TABLE [ssbroker].[unsent] (
        id bigint IDENTITY(1, 1) NOT NULL CONSTRAINT [pk_unsent] PRIMARY KEY,
        noted datetime2(3) NOT NULL,
        conversation_handle uniqueidentifier NULL,
        message_sequence_number bigint NULL,
        from_service_name nvarchar(256) NOT NULL,
        to_service_name nvarchar(256) NOT NULL,
        contract_name nvarchar(256) NOT NULL,
        message_type_name nvarchar(256) NOT NULL,
        error_code int NULL,
        reason nvarchar(3000) NOT NULL,
        message_body varbinary(max) NULL
    );
GO
-- The broker instance to which a message is resent. NULL allows any instance that a route leads to.
IF COL_LENGTH(N'ssbroker.unsent', N'broker_instance') IS NULL
    ALTER TABLE [ssbroker].[unsent] ADD broker_instance nvarchar(128) NULL;
GO
IF NOT EXISTS (SELECT 1 FROM sys.indexes WHERE name = N'ix_unsent_noted' AND object_id =
        OBJECT_ID(N'ssbroker.unsent'))
    CREATE INDEX [ix_unsent_noted] ON [ssbroker].[unsent] (noted);
GO
-- One row for each message that was sent under an identifier, written in the transaction of the SEND.
IF OBJECT_ID(N'ssbroker.sent_messages', N'U') IS NULL
    CREATE TABLE [ssbroker].[sent_messages] (
        message_id uniqueidentifier NOT NULL CONSTRAINT [pk_sent_messages] PRIMARY KEY,
        conversation_handle uniqueidentifier NOT NULL,
        sent datetime2(3) NOT NULL
    );
GO
IF NOT EXISTS (SELECT 1 FROM sys.indexes WHERE name = N'ix_sent_messages_sent' AND object_id =
        OBJECT_ID(N'ssbroker.sent_messages'))
    CREATE INDEX [ix_sent_messages_sent] ON [ssbroker].[sent_messages] (sent);
GO
-- sys.transmission_queue shows its rows to members of db_owner only, and looks empty to everybody else. These procedures
-- show that view for one conversation to every user with EXECUTE, and fail rather than report that nothing is pending. They run
-- as a user without a login, because EXECUTE AS 'dbo' fails after a restore by another login. Procedures of earlier versions
-- are altered, which keeps the permissions granted on them.
IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0
    THROW 50000, N'sql/07-sending.sql creates a user. Run that script as a member of db_owner.', 1;
IF EXISTS (SELECT 1 FROM sys.database_principals WHERE name = N'ssbroker_pump' AND (type <> 'S' OR authentication_type <> 0))
    THROW 50000, N'The name ssbroker_pump belongs to a role, or to a user who can log in. Rename it first.', 1;
IF USER_ID(N'ssbroker_pump') IS NULL CREATE USER [ssbroker_pump] WITHOUT LOGIN;
ALTER ROLE [db_owner] ADD MEMBER [ssbroker_pump];
DECLARE @verb nvarchar(6), @check nvarchar(300) = N'
    IF ISNULL(IS_MEMBER(N''db_owner''), 0) = 0
        THROW 50000, N''This procedure cannot see sys.transmission_queue. Run sql/07-sending.sql again.'', 1;';
SET @verb = CASE WHEN OBJECT_ID(N'ssbroker.pending_messages', N'P') IS NULL THEN N'CREATE' ELSE N'ALTER' END;
EXEC (@verb + N' PROCEDURE [ssbroker].[pending_messages] @handle uniqueidentifier, @after bigint
    WITH EXECUTE AS ''ssbroker_pump'' AS' + @check + N'
    SELECT TOP (100) message_sequence_number, message_type_name, message_body FROM sys.transmission_queue
    WHERE conversation_handle = @handle AND message_sequence_number > @after AND is_conversation_error = 0
        AND is_end_of_dialog = 0
    ORDER BY message_sequence_number;');
SET @verb = CASE WHEN OBJECT_ID(N'ssbroker.count_pending', N'P') IS NULL THEN N'CREATE' ELSE N'ALTER' END;
EXEC (@verb + N' PROCEDURE [ssbroker].[count_pending] @handle uniqueidentifier, @pending bigint OUTPUT
    WITH EXECUTE AS ''ssbroker_pump'' AS SET NOCOUNT ON; DECLARE @schema_version char(30) = ''-- ssbroker schema version 005'';' + @check + N'
    SELECT @pending = COUNT_BIG(*) FROM sys.transmission_queue WITH (NOLOCK) WHERE conversation_handle = @handle;');
GO
-- Tells a consumer whether many senders share the dialog of a conversation, so that no handler ends it: that of a pool's slot, whose
-- group has the mark of a pool and the id of this broker, or one of the pump. It shows nothing else of the initiator.
DECLARE @verb nvarchar(6) = CASE WHEN OBJECT_ID(N'ssbroker.is_shared_dialog', N'P') IS NULL THEN N'CREATE' ELSE N'ALTER' END;
EXEC (@verb + N' PROCEDURE [ssbroker].[is_shared_dialog] @handle uniqueidentifier, @is_shared bit OUTPUT
    WITH EXECUTE AS ''ssbroker_pump'' AS
    DECLARE @conversation uniqueidentifier, @initiator uniqueidentifier, @group nchar(36), @owner nchar(8);
    SELECT @conversation = conversation_id FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle;
    SELECT @initiator = conversation_handle, @group = conversation_group_id FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_id = @conversation AND is_initiator = 1;
    SELECT @owner = LEFT(CONVERT(nchar(36), service_broker_guid), 8) FROM sys.databases WITH (NOLOCK) WHERE database_id = DB_ID();
    SET @is_shared = CASE WHEN @group LIKE N''55B0C0DE-0004-____-____-'' + @owner + N''%'' THEN 1 ELSE 0 END;
    IF OBJECT_ID(N''ssbroker_internal.dialogs'', N''U'') IS NOT NULL
        IF EXISTS (SELECT 1 FROM [ssbroker_internal].[dialogs] WITH (NOLOCK) WHERE conversation_handle = @initiator) SET @is_shared = 1;');
GO
-- The next batch defines it. Altering a procedure keeps its permissions.
IF OBJECT_ID(N'ssbroker.incoming_jobs', N'P') IS NULL
    EXEC (N'CREATE PROCEDURE [ssbroker].[incoming_jobs] AS THROW 50000, N''Run sql/07-sending.sql again.'', 1;');
GO
-- For the command line and the console: the messages that are on their way to @queue. The caller needs RECEIVE on it.
--
-- Without @cancel it lists them, and takes no locks. @cancel holds the cancel_key of listed messages, 65 bytes each. Those become
-- dead letters in one transaction, unless they are locked or have changed. One row then says how many were `cancelled`.
ALTER PROCEDURE [ssbroker].[incoming_jobs] @queue nvarchar(600), @cancel varbinary(max) = NULL WITH EXECUTE AS 'ssbroker_pump' AS
BEGIN
    SET NOCOUNT, XACT_ABORT ON;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    SET LOCK_TIMEOUT 5000;
    IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0
        THROW 50000, N'This procedure cannot see sys.transmission_queue. Run sql/07-sending.sql again.', 1;
    DECLARE @id int = OBJECT_ID(@queue, N'SQ'), @name nvarchar(600), @may_receive int, @own nvarchar(128);
    SELECT @name = QUOTENAME(SCHEMA_NAME(schema_id)) + N'.' + QUOTENAME(name) FROM sys.service_queues WITH (NOLOCK) WHERE object_id = @id;
    EXECUTE AS CALLER;
    SET @may_receive = HAS_PERMS_BY_NAME(@name, N'OBJECT', N'RECEIVE');
    REVERT;
    IF @name IS NULL OR ISNULL(@may_receive, 0) = 0 THROW 50000, N'The queue does not exist, or you lack the RECEIVE permission on it.', 1;

    -- Each service and broker instance that leads to the queue. A route can lead to a service of the same name in another database.
    DECLARE @targets TABLE (service nvarchar(256) COLLATE Latin1_General_BIN2 NOT NULL, instance nvarchar(128) COLLATE Latin1_General_BIN2 NOT NULL);
    SELECT @own = CAST(service_broker_guid AS nvarchar(36)) FROM sys.databases WITH (NOLOCK) WHERE database_id = DB_ID();
    INSERT INTO @targets
    SELECT s.name, i.instance
    FROM sys.services AS s WITH (NOLOCK) CROSS JOIN (VALUES (N''), (N'CURRENT DATABASE'), (@own)) AS i (instance)
    WHERE s.service_queue_id = @id AND (i.instance <> N'' OR NOT EXISTS (
        SELECT 1 FROM sys.routes AS r WITH (NOLOCK)
        WHERE r.remote_service_name = s.name COLLATE Latin1_General_BIN2 AND (UPPER(r.address) <> N'LOCAL' OR UPPER(r.broker_instance) <> @own)));

    IF @cancel IS NULL
    BEGIN
        -- In the order in which a message passes the places, so that one which moves on is listed at least once.
        -- The key of a reminder covers its body, because its sender can replace that under the same name.
        IF OBJECT_ID(N'ssbroker_internal.schedules', N'U') IS NOT NULL
            SELECT 0 AS place, NULL AS id, name, service, message_type_name, due, message_body,
                CASE WHEN cron IS NULL THEN 0x00 + name_hash + HASHBYTES('SHA2_256', message_body) END AS cancel_key
            FROM [ssbroker_internal].[schedules] WITH (NOLOCK)
            JOIN @targets ON service = to_service_name COLLATE Latin1_General_BIN2 AND instance = N'';
        IF OBJECT_ID(N'ssbroker_internal.scheduled', N'U') IS NOT NULL
            SELECT 1, number, NULL, service, message_type_name, due, message_body,
                CAST(0x01 + CAST(number AS binary(8)) + CAST(CONVERT(char(23), due, 121) AS binary(23)) AS binary(65))
            FROM [ssbroker_internal].[scheduled] WITH (NOLOCK)
            JOIN @targets ON service = to_service_name COLLATE Latin1_General_BIN2 AND instance = N'';
        IF OBJECT_ID(N'ssbroker.delayed_messages', N'U') IS NOT NULL
            SELECT 2, id, NULL, service, message_type_name, due, message_body, CAST(0x02 + CAST(id AS binary(8)) AS binary(65))
            FROM [ssbroker].[delayed_messages] WITH (NOLOCK)
            JOIN @targets ON service = to_service_name COLLATE Latin1_General_BIN2
                AND instance = UPPER(ISNULL(broker_instance, N'')) COLLATE Latin1_General_BIN2;
        IF OBJECT_ID(N'ssbroker_internal.outgoing', N'U') IS NOT NULL
            SELECT 3, NULL, NULL, service, message_type_name, CAST(NULL AS datetime2(3)), message_body, CAST(NULL AS binary(65))
            FROM [ssbroker_internal].[outgoing] WITH (NOLOCK)
            JOIN @targets ON service = to_service_name COLLATE Latin1_General_BIN2
                AND instance = UPPER(ISNULL(broker_instance, N'')) COLLATE Latin1_General_BIN2;
        SELECT 4, NULL, NULL, service, message_type_name, CAST(NULL AS datetime2(3)), message_body, CAST(NULL AS binary(65))
        FROM sys.transmission_queue WITH (NOLOCK)
        JOIN @targets ON service = to_service_name COLLATE Latin1_General_BIN2
            AND instance = UPPER(ISNULL(to_broker_instance, N'')) COLLATE Latin1_General_BIN2
        WHERE is_end_of_dialog = 0 AND is_conversation_error = 0;
        RETURN;
    END;

    DECLARE @position int = 0, @key binary(65), @place int, @number bigint, @hash binary(32), @due datetime2(3), @cancelled int = 0,
        @to nvarchar(256), @instance nvarchar(128), @contract nvarchar(256), @type nvarchar(256), @body varbinary(max);
    -- No trigger on these tables may run in db_owner. Ownership chaining permits the changes.
    EXECUTE AS CALLER;
    BEGIN TRANSACTION;
    WHILE @position < DATALENGTH(@cancel)
    BEGIN
        SET @key = SUBSTRING(@cancel, @position + 1, 65);
        SELECT @position += 65, @place = CAST(SUBSTRING(@key, 1, 1) AS int), @number = CAST(SUBSTRING(@key, 2, 8) AS bigint),
            @hash = SUBSTRING(@key, 2, 32), @to = NULL, @instance = N'';
        IF @place = 0
            SELECT @to = to_service_name, @contract = contract_name, @type = message_type_name, @body = message_body, @due = due
            FROM [ssbroker_internal].[schedules] WITH (ROWLOCK, UPDLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
            WHERE name_hash = @hash AND cron IS NULL AND HASHBYTES('SHA2_256', message_body) = SUBSTRING(@key, 34, 32);
        ELSE IF @place = 1
        BEGIN
            SET @due = CONVERT(datetime2(3), CAST(SUBSTRING(@key, 10, 23) AS char(23)), 121);
            SELECT @to = to_service_name, @contract = contract_name, @type = message_type_name, @body = message_body
            FROM [ssbroker_internal].[scheduled] WITH (ROWLOCK, UPDLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
            WHERE due = @due AND number = @number;
        END
        ELSE
            SELECT @to = to_service_name, @contract = ISNULL(contract_name, N'DEFAULT'), @type = message_type_name, @body = message_body,
                @due = due, @instance = UPPER(ISNULL(broker_instance, N''))
            FROM [ssbroker].[delayed_messages] WITH (ROWLOCK, UPDLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
            WHERE id = @number;
        IF NOT EXISTS (SELECT 1 FROM @targets WHERE service = @to AND instance = @instance) CONTINUE;

        -- The message has no conversation yet. A handle of its own gives it a webhook-id of its own.
        INSERT INTO [ssbroker].[dead_letters] (parked, queue_name, service_name, service_contract_name, message_type_name,
            conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason, message_body)
        VALUES (SYSUTCDATETIME(), @name, @to, @contract, @type, NEWID(), NEWID(), 0, 0, N'cancelled',
            CONCAT(N'an operator has cancelled it; it was delayed until ', CONVERT(nchar(19), @due, 120), N' UTC'), @body);
        IF @place = 0
            DELETE m FROM [ssbroker_internal].[schedules] AS m WITH (ROWLOCK, FORCESEEK) WHERE name_hash = @hash;
        ELSE IF @place = 1
            DELETE m FROM [ssbroker_internal].[scheduled] AS m WITH (ROWLOCK, FORCESEEK) WHERE due = @due AND number = @number;
        ELSE
            DELETE m FROM [ssbroker].[delayed_messages] AS m WITH (ROWLOCK, FORCESEEK) WHERE id = @number;
        SET @cancelled += 1;
    END;
    COMMIT TRANSACTION;
    REVERT;
    SELECT @cancelled AS cancelled;
END;
GO
SET NOEXEC OFF;
SET LOCK_TIMEOUT -1;
GO
