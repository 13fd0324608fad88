-- Fragment: on the application's own connection, checks that sending is possible. Otherwise it returns one row
-- (refused), and sends nothing. Unlike a failed SEND, this never dooms the application's transaction.
IF @@TRANCOUNT = 0
BEGIN
    SELECT $(no_transaction) AS refused;
    RETURN;
END;
-- check_guest_dialog.sql, or nothing if the request begins its dialog or the login cannot see it
$(check_dialog)
