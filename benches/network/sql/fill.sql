-- Begins @P1 dialogs, and sends @P2 messages on each. No two bodies are equal.
DECLARE @handle uniqueidentifier, @sent bigint = 0, @last bigint;
WHILE @sent < @P1 * @P2
BEGIN
    BEGIN DIALOG @handle FROM SERVICE [//b/i] TO SERVICE '//b/t' WITH ENCRYPTION = OFF;
    SET @last = @sent + @P2;
    WHILE @sent < @last
    BEGIN
        SEND ON CONVERSATION @handle (CAST(@sent AS binary(100)));
        SET @sent += 1;
    END;
END;
