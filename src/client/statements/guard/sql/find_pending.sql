-- Fragment: sets @pending to the number of undelivered messages that ending @handle would delete. It stays NULL if that
-- is unknown, which keeps the conversation open.
--
-- $(still_delivered): the condition that the server still delivers them. That is @state IN ('SO', 'CO') if a handler asks
-- for a plain end, and otherwise false.
IF @pending IS NULL
BEGIN
    -- The state comes first, because a count costs a login outside db_owner a procedure call.
    SELECT @state = state, @sent = send_sequence
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle;
    -- @sent is NULL if this login cannot see the endpoint. @state is then only assumed, so a count overrules it.
    IF @sent = 0 OR (@sent > 0 AND $(still_delivered))
        SET @pending = 0;
    ELSE
    BEGIN
        -- count_pending.sql
        $(count_pending)
        -- Without a count, it is also taken as 0 if the peer has ended the conversation and no transmission has failed.
        -- An empty status alone proves nothing, because it is also empty before the first attempt. After the peer's END,
        -- such a message could not be delivered any more.
        IF @pending IS NULL AND ($(still_delivered) OR (@state = 'DI' AND GET_TRANSMISSION_STATUS(@handle) = N''))
            SET @pending = 0;
    END;
END;
