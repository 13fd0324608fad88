-- A data push: rows leave a database in batches, and activated procedures put them into a table on the other side.
--
--   ssbroker setup run samples/tsql/data-push.sql
--
-- Run it in a database of its own. Running it again deletes the messages and tables of the earlier run. Four dialogs let four
-- procedures work side by side: the messages of one dialog are received in order, by one reader at a time.
SET NOCOUNT ON;
SET QUOTED_IDENTIFIER ON; -- The methods of xml need this option, which sqlcmd turns off.
IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//push/source') DROP SERVICE [//push/source];
IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//push/target') DROP SERVICE [//push/target];
IF OBJECT_ID(N'dbo.PushSource', N'SQ') IS NOT NULL DROP QUEUE dbo.PushSource;
IF OBJECT_ID(N'dbo.PushTarget', N'SQ') IS NOT NULL DROP QUEUE dbo.PushTarget;
DROP PROCEDURE IF EXISTS dbo.take_rows, dbo.end_push, dbo.push_rows;
DROP TABLE IF EXISTS dbo.pushed, dbo.failed_push, dbo.numbers;
IF EXISTS (SELECT 1 FROM sys.service_contracts WHERE name = N'//push/contract') DROP CONTRACT [//push/contract];
IF EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = N'//push/rows') DROP MESSAGE TYPE [//push/rows];
IF EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = N'//push/last') DROP MESSAGE TYPE [//push/last];
GO
CREATE MESSAGE TYPE [//push/rows] VALIDATION = WELL_FORMED_XML;
CREATE MESSAGE TYPE [//push/last] VALIDATION = EMPTY;
CREATE CONTRACT [//push/contract] ([//push/rows] SENT BY INITIATOR, [//push/last] SENT BY INITIATOR);
CREATE TABLE dbo.pushed (id int NOT NULL PRIMARY KEY, amount decimal(9, 2) NOT NULL);
CREATE TABLE dbo.numbers (number int NOT NULL PRIMARY KEY);
INSERT INTO dbo.numbers SELECT tens.n * 10 + ones.n FROM (VALUES (0), (1), (2), (3), (4)) AS tens (n)
    CROSS JOIN (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)) AS ones (n);
CREATE TABLE dbo.failed_push (conversation uniqueidentifier NOT NULL, body varbinary(max) NULL, reason nvarchar(4000) NOT NULL);
GO
-- The target's procedure stores the waiting messages of one dialog in one transaction. It moves an invalid message to
-- dbo.failed_push, because five rollbacks in a row would disable the queue.
CREATE PROCEDURE dbo.take_rows
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @received TABLE (place bigint, conversation uniqueidentifier, type sysname, body varbinary(max));
    DECLARE @place bigint, @conversation uniqueidentifier, @type sysname, @body varbinary(max), @rows xml;
    WHILE 1 = 1
    BEGIN
        BEGIN TRANSACTION;
        DELETE FROM @received;
        WAITFOR (RECEIVE TOP (1000) queuing_order, conversation_handle, message_type_name, message_body FROM dbo.PushTarget
            INTO @received), TIMEOUT 500;
        IF NOT EXISTS (SELECT 1 FROM @received)
        BEGIN
            COMMIT;
            RETURN;
        END;
        DECLARE messages CURSOR LOCAL FAST_FORWARD FOR SELECT place, conversation, type, body FROM @received ORDER BY place;
        OPEN messages;
        FETCH NEXT FROM messages INTO @place, @conversation, @type, @body;
        WHILE @@FETCH_STATUS = 0
        BEGIN
            IF @type = N'//push/rows'
            BEGIN TRY
                SET @rows = CAST(@body AS xml);
                INSERT INTO dbo.pushed (id, amount)
                    SELECT r.value('@id', 'int'), r.value('@amount', 'decimal(9, 2)') FROM @rows.nodes('/rows/row') AS x (r);
            END TRY
            BEGIN CATCH
                IF XACT_STATE() <> 1 THROW;
                INSERT INTO dbo.failed_push VALUES (@conversation, @body, ERROR_MESSAGE());
            END CATCH;
            FETCH NEXT FROM messages INTO @place, @conversation, @type, @body;
        END;
        CLOSE messages;
        DEALLOCATE messages;
        -- END CONVERSATION deletes unread messages, and an Error message is received before the earlier messages of its dialog.
        -- So check after every batch, and end the dialog only when nothing more can arrive and nothing is unread.
        IF EXISTS (SELECT 1 FROM @received WHERE type = N'//push/last')
            OR EXISTS (SELECT 1 FROM sys.conversation_endpoints WITH (NOLOCK)
                WHERE conversation_handle = @conversation AND state IN ('DI', 'ER'))
        BEGIN
            IF NOT EXISTS (SELECT 1 FROM dbo.PushTarget WITH (NOLOCK) WHERE conversation_handle = @conversation)
                END CONVERSATION @conversation;
        END;
        COMMIT;
    END;
END;
GO
-- The source's procedure ends our side after the target has ended the dialog or the dialog has failed. The contract lets the
-- target send nothing, so no message of the application is ever unread on this queue.
CREATE PROCEDURE dbo.end_push
AS
BEGIN
    SET NOCOUNT ON;
    SET XACT_ABORT ON;
    DECLARE @conversation uniqueidentifier, @type sysname, @body varbinary(max), @reason nvarchar(4000);
    BEGIN TRANSACTION;
    WAITFOR (RECEIVE TOP (1) @conversation = conversation_handle, @type = message_type_name, @body = message_body
        FROM dbo.PushSource), TIMEOUT 500;
    IF @conversation IS NOT NULL
    BEGIN
        SET @reason = N'the target ended the dialog';
        IF @type = N'http://schemas.microsoft.com/SQL/ServiceBroker/Error'
        BEGIN
            SET @reason = LEFT(CAST(CAST(@body AS xml) AS nvarchar(max)), 4000);
            INSERT INTO dbo.failed_push VALUES (@conversation, NULL, @reason);
        END;
        -- END CONVERSATION deletes the messages that were not delivered, so keep them first. Only db_owner sees these rows;
        -- the queue runs this procedure as its owner.
        INSERT INTO dbo.failed_push SELECT @conversation, message_body, @reason FROM sys.transmission_queue
            WHERE conversation_handle = @conversation AND message_type_name = N'//push/rows';
        END CONVERSATION @conversation;
    END;
    COMMIT;
END;
GO
CREATE QUEUE dbo.PushSource WITH ACTIVATION (PROCEDURE_NAME = dbo.end_push, MAX_QUEUE_READERS = 1, EXECUTE AS OWNER);
CREATE QUEUE dbo.PushTarget WITH ACTIVATION (PROCEDURE_NAME = dbo.take_rows, MAX_QUEUE_READERS = 4, EXECUTE AS OWNER);
CREATE SERVICE [//push/source] ON QUEUE dbo.PushSource;
CREATE SERVICE [//push/target] ON QUEUE dbo.PushTarget ([//push/contract]);
GO
-- @count rows over @dialogs dialogs, 50 rows in a message; what does not fill a message is sent too.
CREATE PROCEDURE dbo.push_rows @count int, @dialogs int
AS
BEGIN
    SET NOCOUNT ON;
    -- Without this setting, the procedure would continue after a failed SEND and commit the other messages.
    SET XACT_ABORT ON;
    DECLARE @dialog int = 0, @conversation uniqueidentifier, @first int, @rows xml;
    WHILE @dialog < @dialogs
    BEGIN
        BEGIN TRANSACTION;
        BEGIN DIALOG @conversation FROM SERVICE [//push/source] TO SERVICE '//push/target' ON CONTRACT [//push/contract]
            WITH ENCRYPTION = OFF;
        SET @first = @dialog * 50 + 1;
        WHILE @first <= @count
        BEGIN
            SET @rows = (SELECT @first + n.number AS [@id], CAST((@first + n.number) / 4.0 AS decimal(9, 2)) AS [@amount]
                FROM dbo.numbers AS n WHERE @first + n.number <= @count FOR XML PATH ('row'), ROOT ('rows'), TYPE);
            SEND ON CONVERSATION @conversation MESSAGE TYPE [//push/rows] (@rows);
            SET @first += 50 * @dialogs;
        END;
        SEND ON CONVERSATION @conversation MESSAGE TYPE [//push/last];
        COMMIT;
        SET @dialog += 1;
    END;
END;
GO
EXEC dbo.push_rows @count = 1010, @dialogs = 4;
GO
-- Waits for the last row, at most half a minute.
DECLARE @waits int = 0;
WHILE (SELECT COUNT(*) FROM dbo.pushed) < 1010 AND @waits < 300
BEGIN
    WAITFOR DELAY '00:00:00.100';
    SET @waits += 1;
END;
SELECT COUNT(*) AS rows_pushed, SUM(amount) AS amount, (SELECT COUNT(*) FROM dbo.failed_push) AS failed FROM dbo.pushed;
GO
