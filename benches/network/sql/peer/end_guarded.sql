-- Ends $count conversations of $queue, with the checks that src/client/statements/guard/sql/end_each_guarded.sql makes
-- for a member of ssbroker's roles. It raises an error where the library would keep a conversation open.
--
-- $handles has 16 bytes for each conversation. $is_requested is 1 for active conversations, and 0 if their peers have
-- ended them.
DECLARE @handles varbinary(max) = $handles, @position int = 0, @part varbinary(max), @part_count int,
    @handle uniqueidentifier, @state char(2), @sent bigint, @pending bigint, @found uniqueidentifier;
DECLARE @checked TABLE (handle uniqueidentifier NOT NULL PRIMARY KEY, is_shared int NOT NULL);

-- No dialog may be shared. The procedure checks 256 in one call.
WHILE $is_requested = 1 AND @position < $count
BEGIN
    SET @part = SUBSTRING(@handles, 16 * @position + 1, 16 * 256);
    SET @part_count = DATALENGTH(@part) / 16;
    INSERT INTO @checked (handle, is_shared)
    EXEC ssbroker_internal.check_sharing @part, @part_count;
    SET @position += @part_count;
END;
IF (SELECT COUNT(*) FROM @checked WHERE is_shared = 0) <> @position
    THROW 50000, N'A dialog may be shared.', 1;

SET @position = 0;
WHILE @position < $count
BEGIN
    SELECT @handle = CAST(SUBSTRING(@handles, 16 * @position + 1, 16) AS uniqueidentifier),
        @sent = NULL, @pending = NULL, @found = NULL;
    SAVE TRANSACTION before_end;

    -- END must not delete a message that this side has sent. An active conversation still delivers them.
    SELECT @state = state, @sent = send_sequence
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle;
    IF @sent = 0 OR (@sent > 0 AND $is_requested = 1 AND @state IN ('SO', 'CO'))
        SET @pending = 0;
    ELSE
        EXEC ssbroker.count_pending @handle, @pending OUTPUT;

    -- END must not delete an unread message either.
    RECEIVE TOP (1) @found = conversation_handle
    FROM $queue
    WHERE conversation_handle = @handle;

    IF @found IS NOT NULL OR ISNULL(@pending, 1) > 0
    BEGIN
        ROLLBACK TRANSACTION before_end;
        THROW 50000, N'END CONVERSATION would delete a message.', 1;
    END;
    END CONVERSATION @handle;
    SET @position += 1;
END;
