-- A step of change_rows.sql: sends the dead letter @id on a new dialog from the service @from, and deletes it.
--
-- @checked has 32 bytes for each id: the hash of the body that the client has validated, or zeros if it needed no check.
DECLARE @to nvarchar(256), @contract nvarchar(256), @type nvarchar(256), @body varbinary(max), @handle uniqueidentifier;
BEGIN TRANSACTION;
SELECT @to = service_name, @contract = service_contract_name, @type = message_type_name, @body = message_body
FROM [ssbroker].[dead_letters] WITH (UPDLOCK, ROWLOCK)
WHERE id = @id;
SET @changed = @@ROWCOUNT;

IF @changed = 1
BEGIN
    IF DATALENGTH(@body) > 0
        AND EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = @type COLLATE Latin1_General_BIN AND validation <> 'N')
        AND HASHBYTES('SHA2_256', @body) <> SUBSTRING(@checked, 32 * @position + 1, 32)
        THROW 50000, N'its body was edited meanwhile; run the command again', 1;

    BEGIN DIALOG CONVERSATION @handle FROM SERVICE @from TO SERVICE @to ON CONTRACT @contract WITH ENCRYPTION = OFF;
    IF DATALENGTH(@body) > 0
        SEND ON CONVERSATION @handle MESSAGE TYPE @type (@body);
    ELSE
        SEND ON CONVERSATION @handle MESSAGE TYPE @type;
    DELETE FROM [ssbroker].[dead_letters] WHERE id = @id;

    -- Nobody else would end this dialog.
    IF HAS_PERMS_BY_NAME(N'ssbroker_internal.adopt_sent', N'OBJECT', N'EXECUTE') = 1
        EXEC [ssbroker_internal].[adopt_sent] @handle, @is_encrypted = 0;
END;
COMMIT TRANSACTION;
