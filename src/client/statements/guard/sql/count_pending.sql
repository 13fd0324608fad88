-- Fragment: sets @pending to the number of messages of @handle in the transmission queue, if this login can know it.
-- Only db_owner sees the rows of that view. The procedure shows them to other logins.
IF IS_MEMBER(N'db_owner') = 1
    SELECT @pending = COUNT_BIG(*)
    FROM sys.transmission_queue WITH (NOLOCK)
    WHERE conversation_handle = @handle AND is_conversation_error = 0 AND is_end_of_dialog = 0;
ELSE IF HAS_PERMS_BY_NAME(N'ssbroker.count_pending', N'OBJECT', N'EXECUTE') = 1
    EXEC [ssbroker].[count_pending] @handle, @pending OUTPUT;
