-- Sends each 100 bytes of $bodies on a new dialog of the conversation group $group.
DECLARE @handle uniqueidentifier, @bodies varbinary(max) = $bodies, @position int = 0;
BEGIN TRANSACTION;
WHILE @position < $count
BEGIN
    BEGIN DIALOG @handle FROM SERVICE [//b/i] TO SERVICE '//b/t'
        WITH RELATED_CONVERSATION_GROUP = '$group', ENCRYPTION = OFF;
    SEND ON CONVERSATION @handle (SUBSTRING(@bodies, 100 * @position + 1, 100));
    SET @position += 1;
END;
COMMIT;
