-- Like claim_slot.sql, for the first unlocked slot below @width. Returns no row if all are locked.
SELECT TOP (1) place, conversation_handle, sends, bytes,
    ISNULL(DATEDIFF_BIG(millisecond, begun, SYSUTCDATETIME()), 0) AS age
FROM [ssbroker].[pool_dialogs] WITH (UPDLOCK, ROWLOCK, READPAST, READCOMMITTEDLOCK)
WHERE pool_name = @pool AND route = @route AND place < @width
ORDER BY place;
