-- Sending again after an error: what was still on its way when a dialog failed goes out on a new one, in order.
--
--   ssbroker setup run samples/tsql/resend.sql
--
-- Run it in a database of its own. Running it again deletes the messages and tables of the earlier run. The dialog fails because
-- its lifetime expires while the target's queue is disabled, which stands for an unreachable target.
SET NOCOUNT ON;
SET QUOTED_IDENTIFIER ON; -- The methods of xml need this option, which sqlcmd turns off.
IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//again/source') DROP SERVICE [//again/source];
IF EXISTS (SELECT 1 FROM sys.services WHERE name = N'//again/target') DROP SERVICE [//again/target];
IF OBJECT_ID(N'dbo.AgainSource', N'SQ') IS NOT NULL DROP QUEUE dbo.AgainSource;
IF OBJECT_ID(N'dbo.AgainTarget', N'SQ') IS NOT NULL DROP QUEUE dbo.AgainTarget;
DROP PROCEDURE IF EXISTS dbo.send_again, dbo.hear_source;
DROP TABLE IF EXISTS dbo.unsent, dbo.dialog_errors, dbo.replies;
GO
CREATE QUEUE dbo.AgainSource WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
CREATE QUEUE dbo.AgainTarget WITH STATUS = OFF, POISON_MESSAGE_HANDLING (STATUS = OFF);
CREATE SERVICE [//again/source] ON QUEUE dbo.AgainSource;
CREATE SERVICE [//again/target] ON QUEUE dbo.AgainTarget ([DEFAULT]);
CREATE TABLE dbo.unsent (type sysname NOT NULL, body varbinary(max) NULL);
CREATE TABLE dbo.replies (conversation uniqueidentifier NOT NULL, body varbinary(max) NULL);
CREATE TABLE dbo.dialog_errors (conversation uniqueidentifier NOT NULL, code int NOT NULL, description nvarchar(3000) NULL);
GO
-- Sends what is pending on a dialog on a new one. The type and the order of the messages stay.
CREATE PROCEDURE dbo.send_again @old uniqueidentifier
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @new uniqueidentifier, @type sysname, @body varbinary(max);
    DECLARE pending CURSOR LOCAL STATIC READ_ONLY FOR SELECT message_type_name, message_body FROM sys.transmission_queue
        WHERE conversation_handle = @old AND is_end_of_dialog = 0 AND is_conversation_error = 0 ORDER BY message_sequence_number;
    OPEN pending;
    FETCH NEXT FROM pending INTO @type, @body;
    WHILE @@FETCH_STATUS = 0
    BEGIN
        IF @new IS NULL BEGIN DIALOG @new FROM SERVICE [//again/source] TO SERVICE '//again/target' WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @new MESSAGE TYPE @type (@body);
        FETCH NEXT FROM pending INTO @type, @body;
    END;
    CLOSE pending;
    DEALLOCATE pending;
END;
GO
-- Handles one message of the source's queue. It runs as its owner, because only db_owner sees the rows of sys.transmission_queue.
CREATE PROCEDURE dbo.hear_source WITH EXECUTE AS OWNER
AS
BEGIN
    SET NOCOUNT ON;
    -- Without this setting, the procedure would continue after a failed SEND and delete the message with its old dialog.
    SET XACT_ABORT ON;
    DECLARE @conversation uniqueidentifier, @type sysname, @body varbinary(max), @code int, @description nvarchar(3000);
    BEGIN TRANSACTION;
    WAITFOR (RECEIVE TOP (1) @conversation = conversation_handle, @type = message_type_name, @body = message_body
        FROM dbo.AgainSource), TIMEOUT 10000;
    IF @type = N'http://schemas.microsoft.com/SQL/ServiceBroker/Error'
    BEGIN
        WITH XMLNAMESPACES (DEFAULT 'http://schemas.microsoft.com/SQL/ServiceBroker/Error')
        SELECT @code = CAST(@body AS xml).value('(/Error/Code)[1]', 'int'),
            @description = CAST(@body AS xml).value('(/Error/Description)[1]', 'nvarchar(3000)');
        INSERT INTO dbo.dialog_errors VALUES (@conversation, @code, @description);
    END;
    ELSE IF @type = N'DEFAULT'
        INSERT INTO dbo.replies VALUES (@conversation, @body);
    -- END CONVERSATION deletes unread messages, and an Error message is received before the earlier replies of its dialog.
    -- So check after every message, and end the dialog only when nothing more can arrive and nothing is unread.
    IF EXISTS (SELECT 1 FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @conversation AND state IN ('DI', 'ER'))
    BEGIN
        IF NOT EXISTS (SELECT 1 FROM dbo.AgainSource WITH (NOLOCK) WHERE conversation_handle = @conversation)
        BEGIN
            -- END CONVERSATION also deletes the pending messages. A new dialog helps after these errors: 8489 the lifetime expired,
            -- 8462 and 28052 the peer lost the dialog, 9719 the peer ended it. In any other case a person has to decide.
            IF EXISTS (SELECT 1 FROM dbo.dialog_errors WHERE conversation = @conversation AND code IN (-8489, -8462, -9719, -28052))
                EXEC dbo.send_again @conversation;
            ELSE
                INSERT INTO dbo.unsent SELECT message_type_name, message_body FROM sys.transmission_queue
                    WHERE conversation_handle = @conversation AND is_end_of_dialog = 0 AND is_conversation_error = 0;
            END CONVERSATION @conversation;
        END;
    END;
    COMMIT;
END;
GO
-- Three messages on a dialog that lives for a second.
DECLARE @conversation uniqueidentifier;
BEGIN TRANSACTION;
BEGIN DIALOG @conversation FROM SERVICE [//again/source] TO SERVICE '//again/target' WITH LIFETIME = 1, ENCRYPTION = OFF;
SEND ON CONVERSATION @conversation (N'one');
SEND ON CONVERSATION @conversation (N'two');
SEND ON CONVERSATION @conversation (N'three');
COMMIT;
GO
EXEC dbo.hear_source;
ALTER QUEUE dbo.AgainTarget WITH STATUS = ON;
GO
-- Waits for the three, at most half a minute.
DECLARE @waits int = 0;
WHILE (SELECT COUNT(*) FROM dbo.AgainTarget) < 3 AND @waits < 300
BEGIN
    WAITFOR DELAY '00:00:00.100';
    SET @waits += 1;
END;
SELECT code FROM dbo.dialog_errors;
SELECT message_sequence_number AS number, CAST(message_body AS nvarchar(max)) AS body FROM dbo.AgainTarget ORDER BY queuing_order;
GO
