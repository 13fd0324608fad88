-- What the hand-written readers have seen: a job was 'handled', its 'timer' fired, or its sender got a 'reply' or an 'error'.
CREATE TABLE dbo.Seen (event varchar(10) NOT NULL, job nvarchar(50) NOT NULL);
-- The jobs that the target has yet to answer. Those without a time wait for their conversation timer.
CREATE TABLE dbo.Waiting (handle uniqueidentifier NOT NULL, job nvarchar(50) NOT NULL, due datetime2 NULL);
-- The Error messages that a Rust handler has finished.
CREATE TABLE dbo.Handled (handle uniqueidentifier NOT NULL, code int NOT NULL);
GRANT INSERT ON dbo.Handled TO public;
CREATE CONTRACT unaccepted ([DEFAULT] SENT BY ANY);
CREATE XML SCHEMA COLLECTION Numbers
    AS N'<xs:schema xmlns:xs="http://www.w3.org/2001/XMLSchema"><xs:element name="n" type="xs:int"/></xs:schema>';
GO
CREATE MESSAGE TYPE number VALIDATION = VALID_XML WITH SCHEMA COLLECTION Numbers;
CREATE CONTRACT numbers (number SENT BY INITIATOR);
GO
-- The first word of a job says what to do with it.
CREATE PROCEDURE dbo.read_jobs @work_seconds int, @timer_seconds int AS
BEGIN
    SET XACT_ABORT ON;
    DECLARE @handle uniqueidentifier, @type sysname, @job nvarchar(50);
    BEGIN TRANSACTION;
    WHILE 1 = 1
    BEGIN
        RECEIVE TOP (1) @handle = conversation_handle, @type = message_type_name, @job = CAST(message_body AS nvarchar(50))
        FROM dbo.mail_queue;
        IF @@ROWCOUNT = 0 BREAK;

        IF @type LIKE N'%/DialogTimer'
        BEGIN
            INSERT INTO dbo.Seen SELECT 'timer', job FROM dbo.Waiting WHERE handle = @handle AND due IS NULL;
            UPDATE dbo.Waiting SET due = DATEADD(second, @work_seconds, SYSUTCDATETIME()) WHERE handle = @handle AND due IS NULL;
        END
        ELSE IF @type <> N'DEFAULT'
            END CONVERSATION @handle;
        ELSE
        BEGIN
            INSERT INTO dbo.Seen VALUES ('handled', @job);
            IF @job LIKE N'End %' END CONVERSATION @handle;
            IF @job LIKE N'Reject %' END CONVERSATION @handle WITH ERROR = 402 DESCRIPTION = @job;
            IF @job LIKE N'ReplyLate %' INSERT INTO dbo.Waiting VALUES (@handle, @job, DATEADD(second, @work_seconds, SYSUTCDATETIME()));
            IF @job LIKE N'SetTimer %'
            BEGIN
                INSERT INTO dbo.Waiting VALUES (@handle, @job, NULL);
                BEGIN CONVERSATION TIMER (@handle) TIMEOUT = @timer_seconds;
            END;
        END;
    END;
    COMMIT;
END;
GO
CREATE PROCEDURE dbo.send_replies AS
BEGIN
    SET XACT_ABORT ON;
    DECLARE @handle uniqueidentifier, @job nvarchar(50);
    BEGIN TRANSACTION;
    WHILE 1 = 1
    BEGIN
        SELECT TOP (1) @handle = handle, @job = job FROM dbo.Waiting WHERE due <= SYSUTCDATETIME();
        IF @@ROWCOUNT = 0 BREAK;
        SEND ON CONVERSATION @handle (@job);
        DELETE FROM dbo.Waiting WHERE job = @job;
    END;
    COMMIT;
END;
GO
CREATE PROCEDURE dbo.read_replies @fails bit AS
BEGIN
    SET XACT_ABORT ON;
    DECLARE @handle uniqueidentifier, @type sysname, @text nvarchar(max), @start int;
    BEGIN TRANSACTION;
    WHILE 1 = 1
    BEGIN
        RECEIVE TOP (1) @handle = conversation_handle, @type = message_type_name, @text = CAST(message_body AS nvarchar(max))
        FROM dbo.mail_replies;
        IF @@ROWCOUNT = 0 BREAK;

        IF @type LIKE N'%/Error'
        BEGIN
            SET @start = CHARINDEX(N'<Description>', @text) + LEN(N'<Description>');
            INSERT INTO dbo.Seen VALUES ('error', SUBSTRING(@text, @start, CHARINDEX(N'</Description>', @text) - @start));
        END;
        IF @type = N'DEFAULT' INSERT INTO dbo.Seen VALUES ('reply', @text);
        ELSE END CONVERSATION @handle;
    END;
    IF @fails = 1 ROLLBACK; ELSE COMMIT;
END;
GO
