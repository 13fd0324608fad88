-- The queues that this login may receive from.
SELECT SCHEMA_NAME(schema_id) AS schema_name, name AS queue_name
FROM sys.service_queues WITH (NOLOCK)
WHERE is_ms_shipped = 0
    AND HAS_PERMS_BY_NAME(QUOTENAME(SCHEMA_NAME(schema_id)) + N'.' + QUOTENAME(name), N'OBJECT', N'RECEIVE') = 1
ORDER BY name;
