-- Fragment: ends a sending request that began its own transaction. A doomed transaction can only be rolled back.
IF XACT_STATE() = 1
BEGIN
    COMMIT TRANSACTION;
    SELECT 0 AS rolled_back, @handle AS conversation_handle;
END
ELSE
BEGIN
    IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    SELECT 1 AS rolled_back, @handle AS conversation_handle;
END;
