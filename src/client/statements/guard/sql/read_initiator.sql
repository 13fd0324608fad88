-- Fragment: sets @is_shared if the initiator of @conversation is in the current database, and belongs to a slot of a pool
-- or to the pump. Sets @is_known if this login has seen enough to tell. @initiator and @initiator_group are NULL unless
-- the caller already has them.
--
-- $(slot_pattern): the pattern of the group ids of this database's slots.

-- A search by the conversation's id is assumed to scan all endpoints, so the pump's stored handle comes first.
IF @initiator IS NULL AND @reads_pump = 1
BEGIN
    SET @stored = (
        SELECT TOP (1) conversation_handle
        FROM [ssbroker_internal].[dialogs] WITH (NOLOCK)
        WHERE conversation_id = @conversation
    );
    IF @stored IS NOT NULL
        SELECT @initiator = conversation_handle, @is_shared = 1
        FROM sys.conversation_endpoints WITH (NOLOCK)
        WHERE conversation_handle = @stored;
END;
IF @initiator IS NULL
    SELECT @initiator = conversation_handle, @initiator_group = conversation_group_id
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_id = @conversation AND is_initiator = 1;

IF CONVERT(nchar(36), @initiator_group) LIKE $(slot_pattern)
    SET @is_shared = 1;
-- A scan without locks can miss a row, so this seeks it.
IF @is_shared = 0 AND @reads_pump = 1
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[dialogs] WITH (NOLOCK) WHERE conversation_handle = @initiator)
        SET @is_shared = 1;

-- A table is hidden from a login without permissions on it, but its schema is not.
IF @initiator IS NOT NULL AND (@reads_pump = 1 OR SCHEMA_ID(N'ssbroker_internal') IS NULL)
    SET @is_known = 1;
