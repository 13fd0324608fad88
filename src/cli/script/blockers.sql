SELECT CAST(
    ISNULL(HAS_PERMS_BY_NAME(NULL, NULL, N'VIEW SERVER STATE'), 0)
        | ISNULL(HAS_PERMS_BY_NAME(NULL, NULL, N'VIEW SERVER PERFORMANCE STATE'), 0)
    AS bit);

SELECT CAST(b.session_id AS int) AS id, b.login_name, b.host_name, b.program_name,
    CAST(b.open_transaction_count AS bit) AS has_transaction,
    CASE WHEN r.wait_resource LIKE N'DATABASE:%' THEN DB_NAME(b.database_id) END AS in_database,
    CAST(CASE
        WHEN b.program_name LIKE N'ssbroker (process %' OR EXISTS (
            SELECT 1
            FROM sys.dm_tran_locks AS l
            WHERE l.request_session_id = b.session_id
                AND l.resource_type = N'APPLICATION'
                AND l.resource_description LIKE N'%ssbroker.setup%')
            THEN 1
        ELSE 0
        END AS bit) AS is_installer
FROM sys.dm_exec_sessions AS s
JOIN sys.dm_exec_requests AS r ON r.session_id = s.session_id
JOIN sys.dm_exec_sessions AS b
    ON b.session_id <> s.session_id
        AND (b.session_id = r.blocking_session_id
            OR b.is_user_process = 1
                AND r.wait_type = N'LCK_M_X'
                AND r.wait_resource + N':' LIKE CONCAT(N'DATABASE: ', b.database_id, N'[: ]%'))
WHERE s.program_name = APP_NAME()
    AND ISNULL(s.host_name, N'') = ISNULL(HOST_NAME(), N'')
    AND r.wait_time >= @P1
    AND b.session_id <> @@SPID;
