-- Deletes the attempt counts of a batch's messages, which are leaving their queue.
--
-- @count, @handles: how many conversations the batch has, and their handles with 16 bytes each.
-- @ranges: the first and the last sequence number of each conversation, with 8 bytes each.
DECLARE @position int = 0, @handle uniqueidentifier, @first bigint, @last bigint;
-- One seek for each conversation. A join could scan the table, and wait for the rows of other readers.
WHILE @position < @count
BEGIN
    SELECT
        @handle = CAST(SUBSTRING(@handles, 16 * @position + 1, 16) AS uniqueidentifier),
        @first = CAST(SUBSTRING(@ranges, 16 * @position + 1, 8) AS bigint),
        @last = CAST(SUBSTRING(@ranges, 16 * @position + 9, 8) AS bigint);

    DELETE FROM [ssbroker].[attempts]
    WHERE conversation_handle = @handle AND message_sequence_number BETWEEN @first AND @last;

    SET @position += 1;
END;
