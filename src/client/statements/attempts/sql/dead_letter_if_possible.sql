-- Inserts a received message into the dead letters if this login can. Returns one row: kept, 0 if it cannot.
DECLARE @kept int = ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'INSERT'), 0);
IF @kept = 1
BEGIN
    -- dead_letter.sql
    $(dead_letter)
END;
SELECT @kept AS kept;
