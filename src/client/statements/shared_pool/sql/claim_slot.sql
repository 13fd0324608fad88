-- Claims the slot @place of the route @route in the pool @pool until the transaction ends. Waits if it is locked.
SELECT place, conversation_handle, sends, bytes,
    ISNULL(DATEDIFF_BIG(millisecond, begun, SYSUTCDATETIME()), 0) AS age
FROM [ssbroker].[pool_dialogs] WITH (UPDLOCK, ROWLOCK)
WHERE pool_name = @pool AND route = @route AND place = @place;
