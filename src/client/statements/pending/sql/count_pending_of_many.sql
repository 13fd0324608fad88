-- Counts the messages of several conversations in the transmission queue. NULL means that this login cannot know it.
--
-- $(handles): the parameters @h0, @h1, and so on.
DECLARE @pending bigint, @one bigint;
IF IS_MEMBER(N'db_owner') = 1
    SELECT @pending = COUNT_BIG(*) FROM sys.transmission_queue WITH (NOLOCK) WHERE conversation_handle IN ($(handles));
ELSE IF HAS_PERMS_BY_NAME(N'ssbroker.count_pending', N'OBJECT', N'EXECUTE') = 1
BEGIN
    SET @pending = 0;
    -- For each handle: EXEC [ssbroker].[count_pending] @h0, @one OUTPUT; SET @pending += @one;
    $(count_each)
END;
SELECT @pending AS pending;
