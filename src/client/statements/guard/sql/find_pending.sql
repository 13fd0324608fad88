-- Fragment: sets @pending to the number of undelivered messages that ending @handle would delete. It stays NULL if that
-- is unknown, which keeps the conversation open.
IF @pending IS NULL
BEGIN
    -- count_pending.sql
    $(count_pending)
END;
IF ISNULL(@pending, 1) > 0
BEGIN
    SELECT @state = state, @sent = send_sequence
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle;
    -- Without a count, two cases are taken as 0: nothing was ever sent, or the peer has ended the conversation and no
    -- transmission has failed. An empty status alone proves nothing, because it is also empty before the first attempt.
    -- After the peer's END, such a message could not be delivered any more.
    IF @pending IS NULL AND (@sent = 0 OR (@state = 'DI' AND GET_TRANSMISSION_STATUS(@handle) = N''))
        SET @pending = 0;
    -- If a handler asks for a plain end of an active conversation, the server still delivers its pending messages:
    -- IF @state IN ('SO', 'CO') SET @pending = 0;
    $(still_delivered)
END;
