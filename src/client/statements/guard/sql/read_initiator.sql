-- Fragment: sets @is_shared if the initiator of @conversation is in the current database, and belongs to a slot of a pool
-- or to the pump. Sets @is_known if this login has seen enough to tell.
--
-- $(pool_mark): the text that the group ids of pools start with.

-- The group of a slot also has the id of its broker. The other dialogs of pools have random bytes there.
SELECT
    @initiator = conversation_handle,
    @is_shared = CASE WHEN CONVERT(nchar(36), conversation_group_id) LIKE N'$(pool_mark)____-____-' + @owner + N'%'
        THEN 1 ELSE 0 END
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_id = @conversation AND is_initiator = 1;

IF @is_shared = 0 AND @reads_pump = 1
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[dialogs] WITH (NOLOCK) WHERE conversation_handle = @initiator)
        SET @is_shared = 1;

-- A table is hidden from a login without permissions on it, but its schema is not.
IF @initiator IS NOT NULL AND (@reads_pump = 1 OR SCHEMA_ID(N'ssbroker_internal') IS NULL)
    SET @is_known = 1;
