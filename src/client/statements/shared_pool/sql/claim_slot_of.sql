-- Claims the slot of the dialog @handle in the pool @pool, for a caller that holds the lock of the dialog's group.

-- The lock order is slot, then group, so this caller must not wait for a slot.
SELECT route, place
FROM [ssbroker].[pool_dialogs] WITH (UPDLOCK, ROWLOCK, READPAST, READCOMMITTEDLOCK)
WHERE pool_name = @pool AND conversation_handle = @handle;

-- Distinguishes a locked slot from a dialog that is in no slot.
SELECT COUNT(*) AS held
FROM [ssbroker].[pool_dialogs] WITH (NOLOCK)
WHERE pool_name = @pool AND conversation_handle = @handle;
