-- Returns a row for each of these dialogs, with its handle and:
--     is_open       whether this login sees that our side is not ended
--     is_delivered  whether it is known to have failed with nothing pending
--     unsent        its messages in ssbroker.unsent, or 0 if this login cannot count them
--     last_unsent   the id of the last one, or 0
--     lost          the messages that its target has discarded, or 0 without the pump
--
-- @handles: 16 bytes for each dialog.
SET NOCOUNT ON;
DECLARE @found TABLE (
    handle uniqueidentifier NOT NULL,
    is_open bit NOT NULL,
    is_delivered bit NOT NULL,
    unsent bigint NOT NULL,
    last_unsent bigint NOT NULL,
    lost bigint NOT NULL
);
DECLARE @at int = 1, @handle uniqueidentifier, @is_open bit, @is_delivered bit = 0, @unsent bigint = 0, @last bigint,
    @lost bigint = 0,
    @counts_lost int = HAS_PERMS_BY_NAME(N'ssbroker_internal.count_lost', N'OBJECT', N'EXECUTE'),
    @has_procedure int = HAS_PERMS_BY_NAME(N'ssbroker_internal.count_unsent', N'OBJECT', N'EXECUTE'),
    @reads_table int = HAS_PERMS_BY_NAME(N'ssbroker.unsent', N'OBJECT', N'SELECT');

WHILE @at < DATALENGTH(@handles)
BEGIN
    SET @handle = CAST(SUBSTRING(@handles, @at, 16) AS uniqueidentifier);
    SELECT @is_open = COUNT(*)
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle AND state NOT IN ('DO', 'CD');

    IF @counts_lost = 1
        EXEC [ssbroker_internal].[count_lost] @handle, @lost OUTPUT;
    IF @has_procedure = 1
        EXEC [ssbroker_internal].[count_unsent] @handle, @unsent OUTPUT, @last OUTPUT, @is_delivered OUTPUT;
    ELSE IF @reads_table = 1
        SELECT @unsent = COUNT_BIG(*), @last = MAX(id)
        FROM [ssbroker].[unsent] WITH (NOLOCK)
        WHERE conversation_handle = @handle;
    INSERT INTO @found
    VALUES (@handle, @is_open, @is_delivered, @unsent, ISNULL(@last, 0), @lost);
    SET @at += 16;
END;
SELECT handle, is_open, is_delivered, unsent, last_unsent, lost
FROM @found;
