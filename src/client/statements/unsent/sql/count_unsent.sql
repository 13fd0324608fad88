-- Returns a row for each of these dialogs that has messages in ssbroker.unsent: handle, unsent, and last_unsent, the id
-- of the last one. A login that cannot count them gets no rows.
--
-- @handles: 16 bytes for each dialog.
SET NOCOUNT ON;
DECLARE @found TABLE (handle uniqueidentifier NOT NULL, unsent bigint NOT NULL, last_unsent bigint NOT NULL);
DECLARE @at int = 1, @handle uniqueidentifier, @unsent bigint, @last bigint,
    @has_procedure int = HAS_PERMS_BY_NAME(N'ssbroker_internal.count_unsent', N'OBJECT', N'EXECUTE'),
    @reads_table int = HAS_PERMS_BY_NAME(N'ssbroker.unsent', N'OBJECT', N'SELECT');

WHILE @at < DATALENGTH(@handles) AND 1 IN (@has_procedure, @reads_table)
BEGIN
    SET @handle = CAST(SUBSTRING(@handles, @at, 16) AS uniqueidentifier);
    IF @has_procedure = 1
        EXEC [ssbroker_internal].[count_unsent] @handle, @unsent OUTPUT, @last OUTPUT;
    ELSE
        SELECT @unsent = COUNT_BIG(*), @last = MAX(id)
        FROM [ssbroker].[unsent] WITH (NOLOCK)
        WHERE conversation_handle = @handle;
    IF @unsent > 0
        INSERT INTO @found VALUES (@handle, @unsent, @last);
    SET @at += 16;
END;
SELECT handle, unsent, last_unsent FROM @found;
