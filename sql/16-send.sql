-- ssbroker.send: sends a message from T-SQL with one call, if and only if the caller's transaction commits.
--
--   EXEC ssbroker.send @from = N'//shop/web', @to = N'//shop/orders', @text = N'one teapot', @key = N'customer 7';
--
-- Run it after 15-pump.sql, as a member of db_owner. A member of the role ssbroker_sender can send from the services whose queues
-- it may RECEIVE from, as with BEGIN DIALOG. Any other user with EXECUTE on the procedure can send from every service.
--
-- Like any procedure that inserts a row, it can clear @@IDENTITY. Use SCOPE_IDENTITY().
--
-- Other statements queue up behind a change that waits for a table, so the script waits five seconds at most for a lock.
-- After error 1222, run it again.
SET LOCK_TIMEOUT 5000;
-- The script does nothing where a later version has run, so that a rollback of your program keeps the newer objects.
IF EXISTS (SELECT 1 FROM sys.sql_modules WHERE object_id = OBJECT_ID(N'ssbroker.send')
    AND SUBSTRING(definition, NULLIF(CHARINDEX(N'-- ssbroker schema version ', definition), 0), 30) > N'-- ssbroker schema version 005')
BEGIN
    PRINT N'Skipped sql/16-send.sql, because the database has a later version of its objects.';
    SET NOEXEC ON;
END;
GO
-- Lets the pump send the library's delayed messages when no program does. They get the same checks of their services as a call
-- of ssbroker.send.
CREATE OR ALTER TRIGGER [ssbroker].[delayed_messages_wake_pump] ON [ssbroker].[delayed_messages]
WITH EXECUTE AS 'ssbroker_pump' AFTER INSERT, UPDATE AS
BEGIN
    SET NOCOUNT ON;
    SET ROWCOUNT 0;
    -- A client that goes on after an error can create this trigger although 15-pump.sql has failed.
    IF OBJECT_ID(N'ssbroker_internal.pump', N'P') IS NULL RETURN;
    IF EXISTS (SELECT 1 FROM inserted
        WHERE 1 IN ([ssbroker_internal].[is_reserved](from_service_name), [ssbroker_internal].[is_reserved](to_service_name)))
        THROW 50000, N'A delayed message cannot be sent from or to a service of the pump or of a watch, which are internal.', 1;
    DECLARE @queues TABLE (name nvarchar(600) NULL);
    DECLARE @is_denied bit = 0;
    INSERT INTO @queues SELECT DISTINCT QUOTENAME(OBJECT_SCHEMA_NAME(s.service_queue_id)) + N'.' + QUOTENAME(OBJECT_NAME(s.service_queue_id))
    FROM inserted AS i LEFT JOIN sys.services AS s ON s.name = i.from_service_name COLLATE Latin1_General_BIN2;
    EXECUTE AS CALLER;
    IF IS_MEMBER(N'ssbroker_sender') = 1
        SELECT @is_denied = COUNT(*) FROM @queues WHERE name IS NULL OR ISNULL(HAS_PERMS_BY_NAME(name, N'OBJECT', N'RECEIVE'), 0) = 0;
    REVERT;
    IF @is_denied = 1
        THROW 50000, N'A member of ssbroker_sender needs RECEIVE on the queue of the service that sends a delayed message.', 1;
    EXEC [ssbroker].[wake_pump];
END;
GO
IF EXISTS (SELECT 1 FROM [ssbroker].[delayed_messages] WITH (NOLOCK)) EXEC [ssbroker].[wake_pump];
GO
-- Checks the arguments that ssbroker.send and ssbroker.schedule share, and fills in their defaults. @queue is that of the sending
-- service. @problem is NULL if the message can be sent.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[check_message]
    @from nvarchar(4000), @to nvarchar(4000), @queue nvarchar(600), @is_denied bit, @text nvarchar(max), @body varbinary(max) OUTPUT,
    @contract nvarchar(4000) OUTPUT, @type nvarchar(4000) OUTPUT, @after_seconds int, @problem nvarchar(2048) OUTPUT,
    @key nvarchar(4000) = NULL
AS
BEGIN
    SET NOCOUNT ON;
    SELECT @contract = ISNULL(@contract, N'DEFAULT'), @type = ISNULL(@type, N'DEFAULT');
    DECLARE @contract_id int = (SELECT service_contract_id FROM sys.service_contracts WHERE name = @contract),
        @target_id int = (SELECT service_id FROM sys.services WHERE name = @to);
    DECLARE @validation char(1) = (SELECT LEFT(validation, 1) FROM sys.service_message_types WHERE name = @type),
        @content varbinary(max) = COALESCE(@body, CAST(@text AS varbinary(max)), 0x);
    SET @problem = CASE
        WHEN @text IS NOT NULL AND @body IS NOT NULL THEN N'pass either @text or @body, not both'
        WHEN @after_seconds < 0 THEN N'@after_seconds is negative'
        WHEN ISNULL(DATALENGTH(@to), 0) NOT BETWEEN 2 AND 512 THEN N'@to must be a service name of 1 to 256 characters'
        WHEN [ssbroker_internal].[is_reserved](@from) = 1 THEN CONCAT(N'the service "', @from, N'" is internal')
        WHEN [ssbroker_internal].[is_reserved](@to) = 1 THEN CONCAT(N'the service "', @to, N'" is internal')
        WHEN @queue IS NULL
            THEN CONCAT(N'the sending service "', @from, N'" does not exist in this database; names are case-sensitive')
        WHEN @is_denied = 1
            THEN CONCAT(N'a member of ssbroker_sender needs RECEIVE on the queue ', @queue, N' to send from "', @from, N'"')
        WHEN @contract_id IS NULL THEN CONCAT(N'the contract "', @contract, N'" does not exist in this database')
        WHEN NOT EXISTS (SELECT 1 FROM sys.service_contract_message_usages AS u JOIN sys.service_message_types AS t
                ON t.message_type_id = u.message_type_id
                WHERE u.service_contract_id = @contract_id AND t.name = @type AND u.is_sent_by_initiator = 1)
            THEN CONCAT(N'the contract "', @contract, N'" does not let the initiator send the message type "', @type,
                N'"; check @contract and @type')
        WHEN @target_id IS NOT NULL
            AND NOT EXISTS (SELECT 1 FROM sys.service_contract_usages
                WHERE service_id = @target_id AND service_contract_id = @contract_id)
            AND NOT EXISTS (SELECT 1 FROM sys.routes WHERE remote_service_name = @to)
            THEN CONCAT(N'the service "', @to, N'" does not accept the contract "', @contract, N'"; check @contract')
        -- The target would fail the whole dialog.
        WHEN DATALENGTH(@content) = 0 OR @validation = 'N' THEN NULL
        WHEN @validation = 'E' THEN CONCAT(N'the message type "', @type, N'" requires an empty body')
        WHEN TRY_CAST(@content AS xml) IS NULL THEN CONCAT(N'the message type "', @type, N'" requires well-formed XML')
        END;
    SET @body = @content;
END;
GO
-- This procedure states the version, so it comes last. An upgrade that has stopped before it then runs this script again.
CREATE OR ALTER PROCEDURE [ssbroker].[send]
    @from nvarchar(4000), -- Longer than any name, so that a name is never truncated to another one.
    @to nvarchar(4000),
    @text nvarchar(max) = NULL,
    @body varbinary(max) = NULL,
    @contract nvarchar(4000) = NULL,
    @type nvarchar(4000) = NULL,
    @key nvarchar(4000) = NULL,
    @after_seconds int = NULL
WITH EXECUTE AS 'ssbroker_pump' AS
BEGIN
    -- ssbroker schema version 005
    SET NOCOUNT ON;
    SET ROWCOUNT 0;
    DECLARE @is_denied bit = 0, @queue_id int = (SELECT service_queue_id FROM sys.services WHERE name = @from);
    DECLARE @queue nvarchar(600) = QUOTENAME(OBJECT_SCHEMA_NAME(@queue_id)) + N'.' + QUOTENAME(OBJECT_NAME(@queue_id)),
        @problem nvarchar(2048);
    EXECUTE AS CALLER;
    IF IS_MEMBER(N'ssbroker_sender') = 1 SET @is_denied = 1 - ISNULL(HAS_PERMS_BY_NAME(@queue, N'OBJECT', N'RECEIVE'), 0);
    REVERT;
    EXEC [ssbroker_internal].[check_message] @from, @to, @queue, @is_denied, @text, @body OUTPUT, @contract OUTPUT, @type OUTPUT,
        @after_seconds, @problem OUTPUT, @key;
    IF @problem IS NOT NULL
    BEGIN
        -- THROW reads a percent sign as a format specification.
        SET @problem = CONCAT(N'ssbroker.send: ', REPLACE(@problem, N'%', N'%%'), N'.');
        THROW 50000, @problem, 1;
    END;

    SET XACT_ABORT ON;
    DECLARE @is_sent bit = 0, @is_new bit = 0, @number bigint;
    BEGIN TRANSACTION;
    IF @after_seconds > 0
    BEGIN
        EXEC [ssbroker_internal].[take_numbers] 1, @number OUTPUT;
        INSERT INTO [ssbroker_internal].[scheduled] WITH (ROWLOCK) (due, number, order_key, from_service_name, to_service_name,
            contract_name, message_type_name, message_body)
        VALUES (DATEADD(second, @after_seconds, SYSUTCDATETIME()), @number, @key, @from, @to, @contract, @type, @body);
    END
    ELSE
    BEGIN
        IF @key IS NULL EXEC [ssbroker_internal].[try_send] @from, @to, @contract, @type, @body, @is_sent OUTPUT, @is_new OUTPUT;
        IF @is_sent = 0 EXEC [ssbroker_internal].[append] @from, @to, @contract, NULL, @key, @type, @body;
    END;
    -- The pump also looks after a new dialog.
    IF @is_sent = 0 OR @is_new = 1 EXEC [ssbroker].[wake_pump];
    COMMIT;
END;
GO
SET NOEXEC OFF;
SET LOCK_TIMEOUT -1;
GO
