-- Ends the conversation @handle in the open transaction, unless END CONVERSATION would delete a message.
--
-- Returns one row: outcome; dead_letters, the number of unread messages that were moved; and may_be_shared, which
-- check_shared.sql sets. The outcome is one of:
--     ended    the conversation has ended
--     active   it was to end only if it had finished, and it has not
--     unread   a message for this side has not been handled
--     pending  a message from this side may not have been delivered
--     shared   other senders use the dialog
--
-- $(error_columns): error_body, later_error and store_failure after check_and_end_with_error.sql, or nothing.
-- @queue: the quoted name of the conversation's queue.
-- $(assumed_state): the state if this login cannot see the endpoint. DI after an EndDialog message, ER after an Error
-- message, and otherwise CO.
SET NOCOUNT ON;
DECLARE @outcome nvarchar(10) = 'active', @state char(2), @sent bigint, @pending bigint, @found uniqueidentifier,
    @moved bigint = 0, @stays_active bit = 0, @may_be_shared bit = 0;
-- declare_shared.sql, or nothing without check_shared.sql
$(declare_shared)

SET @state = '$(assumed_state)';
-- read_state.sql if the conversation is to end only if it has finished, or nothing
$(read_state)

-- check_shared.sql or keep_shared_open.sql, and check_waiting.sql; or nothing. Each can change @outcome.
$(check_shared)
$(check_waiting)
IF @outcome = 'active'
BEGIN
    -- note_ends.sql
    $(note_ends)
    -- check_and_end.sql or check_and_end_with_error.sql
    $(check_and_end)
END;
SELECT @outcome AS outcome, @moved AS dead_letters, @may_be_shared AS may_be_shared$(error_columns);
