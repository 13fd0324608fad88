-- Keeps a reply that the conversation @handle no longer accepts in ssbroker.unsent, if this login can. Returns one row:
-- kept, 0 if it cannot.
--
-- @from, @contract, @type, @body: the reply.
-- @code: the error of its SEND.
DECLARE
    @kept int = ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.unsent', N'OBJECT', N'INSERT'), 0),
    @to nvarchar(256) = N'(unknown)',
    @instance nvarchar(128) = NULL,
    @sequence bigint,
    @reason nvarchar(3000) = N'a reply to a conversation that had ended or failed';
IF @kept = 1
BEGIN
    SELECT @to = far_service, @instance = far_broker_instance
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle;
    -- unsent/sql/insert_unsent.sql
    $(insert_unsent)
END;
SELECT @kept AS kept;
