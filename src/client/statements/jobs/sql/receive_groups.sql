-- Receives up to @take messages into @received, from the conversation groups in @handles (16 bytes each).
SET @position = 0;
WHILE @take > 0 AND 16 * @position < DATALENGTH(@handles)
BEGIN
    SET @handle = CAST(SUBSTRING(@handles, 16 * @position + 1, 16) AS uniqueidentifier);
    -- With TIMEOUT 0, a group that another session has locked is skipped.
    WAITFOR (RECEIVE TOP (@take) $(header_columns), message_body, queuing_order
        FROM $(queue) INTO @received WHERE conversation_group_id = @handle), TIMEOUT 0;
    SET @take -= @@ROWCOUNT;
    SET @position += 1;
END;
IF @take > 0
    SET @has_messages = 0;
