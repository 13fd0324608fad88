-- Keeps a message that will not be sent. The variables are those in the parameter list below.
IF @instance IS NULL OR COL_LENGTH(N'ssbroker.unsent', N'broker_instance') IS NULL
    INSERT INTO [ssbroker].[unsent] (
        noted, conversation_handle, message_sequence_number, from_service_name, to_service_name, contract_name,
        message_type_name, error_code, reason, message_body
    )
    VALUES (SYSUTCDATETIME(), @handle, @sequence, @from, @to, @contract, @type, @code, @reason, @body);
ELSE
BEGIN
    -- Unlike the database's own id, CURRENT DATABASE is still right after a restore with NEW_BROKER.
    IF @instance = (
        SELECT CAST(service_broker_guid AS nvarchar(128)) FROM sys.databases WITH (NOLOCK) WHERE name = DB_NAME()
    )
        SET @instance = N'CURRENT DATABASE';
    -- The tables of earlier versions have no column for the instance, so only dynamic SQL can name it.
    EXEC sp_executesql
        N'INSERT INTO [ssbroker].[unsent] (
            noted, conversation_handle, message_sequence_number, from_service_name, to_service_name, contract_name,
            message_type_name, error_code, reason, message_body, broker_instance
        )
        VALUES (SYSUTCDATETIME(), @handle, @sequence, @from, @to, @contract, @type, @code, @reason, @body, @instance);',
        N'@handle uniqueidentifier, @sequence bigint, @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256),
            @instance nvarchar(128), @type nvarchar(256), @code int, @reason nvarchar(3000), @body varbinary(max)',
        @handle, @sequence, @from, @to, @contract, @instance, @type, @code, @reason, @body;
END;
