-- Sends up to 100 messages inside the open transaction, and skips those whose identifier was sent before.
--
-- Returns one row (position, error_number, error_message) for each message that was not sent now, with number 0 if it
-- was sent before, and a last row (rolled_back, conversation_handle).
--
-- @handle: the dialog.
-- @count: the number of messages.
SET NOCOUNT ON;
DECLARE @position int, @noted bit, @number int, @words nvarchar(4000);
-- Only on the application's own connection: SET XACT_ABORT OFF, because a duplicate identifier must not doom its
-- transaction, and then sending/sql/check_guest.sql
$(check_guest)
-- send_identified.sql, 1, 5, 20 or 100 times
$(messages)
SELECT CASE WHEN XACT_STATE() = 1 THEN 0 ELSE 1 END AS rolled_back, @handle AS conversation_handle;
