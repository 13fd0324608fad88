-- Deletes dead letters without sending them again.
--
-- $(delete): a DELETE of the dead letter @id, or of up to @limit that are older than @age seconds.
-- $(arguments): the same selection, for the procedure.

-- A watch must become stale when one of its events is deleted. So this procedure of sql/17-watches.sql deletes where it
-- exists, and reports the same row count. A login that may not delete gets the server's own error.
IF HAS_PERMS_BY_NAME(N'ssbroker_internal.delete_dead_letters', N'OBJECT', N'EXECUTE') = 1
    AND HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'DELETE') = 1
BEGIN
    SET NOCOUNT ON;
    EXEC [ssbroker_internal].[delete_dead_letters] $(arguments);
END
ELSE
BEGIN
    $(delete)
END;
