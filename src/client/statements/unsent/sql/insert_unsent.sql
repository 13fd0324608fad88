-- Keeps a message that will not be sent. The variables are those in the list of values below.
--
-- Unlike the database's own id, CURRENT DATABASE is still right after a restore with NEW_BROKER.
IF @instance IS NOT NULL
    SELECT @instance = N'CURRENT DATABASE'
    FROM sys.databases WITH (NOLOCK)
    WHERE name = DB_NAME() AND CAST(service_broker_guid AS nvarchar(128)) = @instance;
INSERT INTO [ssbroker].[unsent] (
    noted, conversation_handle, message_sequence_number, from_service_name, to_service_name, contract_name,
    message_type_name, error_code, reason, message_body, broker_instance
)
VALUES (SYSUTCDATETIME(), @handle, @sequence, @from, @to, @contract, @type, @code, @reason, @body, @instance);
