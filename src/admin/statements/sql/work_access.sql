-- How this login can count the work of @queue. The id is NULL if it sees no such queue.
SELECT OBJECT_ID(@queue, N'SQ') AS id,
    QUOTENAME(USER_NAME()) AS user_name,
    CAST(ISNULL(IS_MEMBER(N'db_owner'), 0) AS bit) AS is_owner,
    CAST(ISNULL(HAS_PERMS_BY_NAME(QUOTENAME(DB_NAME()), N'DATABASE', N'VIEW DEFINITION'), 0) AS bit)
        AS sees_definitions,
    CAST(ISNULL(HAS_PERMS_BY_NAME(N'ssbroker_internal.queue_work', N'OBJECT', N'EXECUTE'), 0) AS bit) AS may_call,
    CAST(CASE
        WHEN IS_MEMBER(N'db_owner') = 1 OR IS_MEMBER(N'ssbroker_monitor') = 1 THEN 1
        WHEN HAS_PERMS_BY_NAME(@queue, N'OBJECT', N'RECEIVE') = 1 THEN 1
        ELSE ISNULL(HAS_PERMS_BY_NAME(@queue, N'OBJECT', N'SELECT'), 0) END AS bit) AS may_read;
