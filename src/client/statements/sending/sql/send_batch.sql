-- Sends up to 100 messages on one dialog. A message that is rejected does not stop the others.
--
-- Returns one row (position, error_number, error_message, transaction_state) for each message that failed, and a last
-- row (rolled_back, conversation_handle). The text has room for 1, 5, 20 or 100 messages, so it has few plans.
--
-- @handle: the dialog, unless the request begins one.
-- @count: the number of messages.
-- $(lock_timeout): SET LOCK_TIMEOUT with 20 or 100 ms, or nothing.
$(lock_timeout)
SET NOCOUNT ON;
DECLARE @position int;
-- BEGIN TRANSACTION, or check_guest.sql on the application's connection, or nothing in a transaction of the library
$(transaction)
-- batch_begin_dialog.sql, or nothing if the dialog exists
$(begin_dialog)
-- batch_lock_dialog.sql, or nothing for a single message or without a lock timeout
$(lock_dialog)
-- If all messages have the same type and a body, batch_alike.sql or batch_single.sql; otherwise batch_message.sql for each
$(messages)
-- commit_own.sql or report_joined.sql
$(conclusion)
