-- The short form of change_leases.sql, for a take whose @count changes all delete their rows.
DECLARE @id bigint, @held uniqueidentifier, @is_locked tinyint;
WHILE @position < @count
BEGIN
    SELECT @id = CAST(SUBSTRING(@data, 25 * @position + 1, 8) AS bigint),
        @held = CAST(SUBSTRING(@data, 25 * @position + 9, 16) AS uniqueidentifier);
    -- delete_row.sql or delete_with_history.sql
    $(delete)
    IF @got = 0
    BEGIN
        SELECT @is_locked = COUNT(*) FROM [ssbroker].[work_items] WITH (NOLOCK, FORCESEEK) WHERE id = @id AND lease = @held;
        SET @missed = @missed + CAST(@position AS binary(4)) + CAST(@is_locked AS binary(1));
    END;
    SET @position += 1;
END;
