-- Fragment: sets @last_unsent to the last id in ssbroker.unsent. It is NULL if there is none, or if this login cannot
-- read it.
DECLARE @last_unsent bigint, @no_count bigint;
IF HAS_PERMS_BY_NAME(N'ssbroker.unsent', N'OBJECT', N'SELECT') = 1
    SELECT @last_unsent = MAX(id)
    FROM [ssbroker].[unsent] WITH (NOLOCK);
ELSE IF HAS_PERMS_BY_NAME(N'ssbroker_internal.count_unsent', N'OBJECT', N'EXECUTE') = 1
    EXEC [ssbroker_internal].[count_unsent] NULL, @no_count OUTPUT, @last_unsent OUTPUT;
