-- Receives up to $(most) messages of the dialog $(handle) from the queue $(queue), to learn why it has ended or failed.
--
-- $(columns): the columns of a message.
-- $(savepoint): ssb_before_cause. This may run in a batch's transaction, so the savepoint has a name of its own: the
-- server rolls back to the latest savepoint of a name, and the batch must still find its own.

-- Without a usable transaction nothing is received, and the server reports why no savepoint can be set.
IF XACT_STATE() <> 1
    SAVE TRANSACTION $(savepoint)
ELSE
BEGIN
    SAVE TRANSACTION $(savepoint);
    RECEIVE TOP ($(most)) $(columns) FROM $(queue) WHERE conversation_handle = '$(handle)';
END;
