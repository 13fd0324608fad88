-- Returns all messages of the open transaction to the queue, and takes the first ones of each group again.
--
-- $(declarations): as in receive.sql.
-- $(take): take_each.sql, which may be part of withhold_bodies.sql or store_bodies.sql.
$(declarations)
-- This closes the transactions that a handler has begun inside ours and left open.
WHILE XACT_STATE() = 1 AND @@TRANCOUNT > 1
    COMMIT TRANSACTION;

-- If the transaction cannot continue, nothing is received, and the server says why it cannot roll back to the savepoint.
IF XACT_STATE() <> 1
    ROLLBACK TRANSACTION ssb_before_receive
ELSE
BEGIN
    ROLLBACK TRANSACTION ssb_before_receive;
    SAVE TRANSACTION ssb_before_receive;
    $(take);
    SAVE TRANSACTION ssb_before_handling;
END;
