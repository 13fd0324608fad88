-- What is dropped with the queue @P1, its service @P2 and its user @P3, in words. ssbroker's own permissions are left out.
DECLARE @queue int = OBJECT_ID(@P1, N'SQ'), @service int = (SELECT service_id FROM sys.services WHERE name = @P2);
DECLARE @queue_name nvarchar(300) = N'ssbroker_watch.' + OBJECT_NAME(@queue);
SELECT object FROM (
    SELECT 1, N'the queue ' + @queue_name WHERE @queue IS NOT NULL
    UNION ALL SELECT 2, N'the service ' + @P2 WHERE @service IS NOT NULL
    UNION ALL SELECT 3, CONCAT(CASE state WHEN 'D' THEN N'the denial of ' ELSE N'the permission ' END,
        permission_name COLLATE DATABASE_DEFAULT, N' on ', CASE class WHEN 1 THEN @queue_name ELSE @P2 END, N' for ',
        USER_NAME(grantee_principal_id))
    FROM sys.database_permissions
    WHERE (class = 1 AND major_id = @queue OR class = 17 AND major_id = @service)
        AND NOT (permission_name = N'VIEW DEFINITION' AND USER_NAME(grantee_principal_id) = N'ssbroker_monitor')
    UNION ALL SELECT 4, CONCAT(N'the event notification ', name COLLATE DATABASE_DEFAULT, N' on ', @queue_name)
    FROM sys.event_notifications WHERE parent_id = @queue
    UNION ALL SELECT 5, CONCAT(N'the activation of ', activation_procedure COLLATE DATABASE_DEFAULT, N' by ', @queue_name)
    FROM sys.service_queues WHERE object_id = @queue AND activation_procedure IS NOT NULL
    UNION ALL SELECT 6, N'the user ' + @P3
    FROM sys.database_principals WHERE name = @P3 AND type = 'S' AND authentication_type = 0
) AS dropped (position, object) ORDER BY position, object;
