-- Fragment of delivery_status.sql: like guard/sql/count_pending.sql, but db_owner also counts system messages.
IF IS_MEMBER(N'db_owner') = 1
    SELECT @pending = COUNT_BIG(*) FROM sys.transmission_queue WITH (NOLOCK) WHERE conversation_handle = @handle;
ELSE IF HAS_PERMS_BY_NAME(N'ssbroker.count_pending', N'OBJECT', N'EXECUTE') = 1
    EXEC [ssbroker].[count_pending] @handle, @pending OUTPUT;
