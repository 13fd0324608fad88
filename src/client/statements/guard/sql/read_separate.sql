-- Fragment: sets @keeps to 1 if @conversation is a separate dialog of this database's pump, and this login can see that.
IF OBJECT_ID(N'ssbroker_internal.separate_dialogs', N'U') IS NOT NULL
    AND HAS_PERMS_BY_NAME(N'ssbroker_internal.separate_dialogs', N'OBJECT', N'SELECT') = 1
BEGIN
    DECLARE @initiator uniqueidentifier;
    SELECT @initiator = conversation_handle
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_id = @conversation AND is_initiator = 1;
    -- The initiator may be hidden from this login. The table is scanned only then.
    IF @initiator IS NULL
        SELECT @initiator = conversation_handle
        FROM [ssbroker_internal].[separate_dialogs] WITH (NOLOCK)
        WHERE conversation_id = @conversation;
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[separate_dialogs] WITH (NOLOCK) WHERE conversation_handle = @initiator)
        SET @keeps = 1;
END;
