-- Fragment of check_guest.sql: returns one row (refused) if the dialog @handle has ended or failed.
--
-- The state is read without a lock, because two applications that each hold a dialog would wait for each other. So an
-- uncommitted END CONVERSATION of another session counts as ended, even though it may be rolled back. SEND would have
-- waited for that session.
IF NOT EXISTS (
    SELECT 1 FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle AND state IN ('SO', 'CO')
)
BEGIN
    SELECT $(dialog_over) AS refused;
    RETURN;
END;
