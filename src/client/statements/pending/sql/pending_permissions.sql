-- Whether this login may read pending messages directly or through the procedure, and may keep them in ssbroker.unsent.
SELECT
    IS_MEMBER(N'db_owner') AS readable,
    HAS_PERMS_BY_NAME(N'ssbroker.pending_messages', N'OBJECT', N'EXECUTE') AS lent,
    HAS_PERMS_BY_NAME(N'ssbroker.unsent', N'OBJECT', N'INSERT') AS unsent_table;
