-- Fragment: takes messages of several groups or conversations, one after another.
--
-- @count, @handles: how many there are, and their ids with 16 bytes each.
-- @counts: the most messages to take from each, with 4 bytes each.
-- @left: the most messages in all.
-- @units: it stops after this many groups or conversations that had messages.
DECLARE @position int = 0, @handle uniqueidentifier, @take int, @got int;
WHILE @position < @count AND @left > 0 AND @units > 0
BEGIN
    SELECT
        @handle = CAST(SUBSTRING(@handles, 16 * @position + 1, 16) AS uniqueidentifier),
        @take = CAST(SUBSTRING(@counts, 4 * @position + 1, 4) AS int);
    IF @take > @left
        SET @take = @left;
    -- RECEIVE TOP (@take) columns FROM queue WHERE conversation_handle = @handle, or for a group
    -- WAITFOR (RECEIVE ... WHERE conversation_group_id = @handle), TIMEOUT 0, which skips a locked group
    $(receive);
    SET @got = @@ROWCOUNT;
    SET @left -= @got;
    IF @got > 0
        SET @units -= 1;
    SET @position += 1;
END
