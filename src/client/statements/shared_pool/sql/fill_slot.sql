-- Records the dialog @handle of a claimed slot, and the @sends and @bytes that it has carried.
--
-- @fresh: 1 if the dialog was begun in this transaction.
UPDATE [ssbroker].[pool_dialogs]
SET conversation_handle = @handle,
    begun = CASE WHEN @fresh = 1 THEN SYSUTCDATETIME() ELSE begun END,
    sends = @sends,
    bytes = @bytes
WHERE pool_name = @pool AND route = @route AND place = @place;
