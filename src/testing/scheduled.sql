-- The schedules and the delayed messages. `id` tells apart those with the same content. It includes the due time, except where
-- the pump changes that.
SELECT id, name, cron, service, message_type, body, DATEDIFF_BIG(millisecond, SYSUTCDATETIME(), due) AS milliseconds
FROM (
    SELECT CONCAT(from_service_name, N' ', ISNULL(time_zone, CONVERT(nvarchar(30), due, 126))), 0, name, cron,
        to_service_name, message_type_name, message_body, due
    FROM ssbroker_internal.schedules WITH (NOLOCK)
    UNION ALL
    SELECT CONCAT(N'sql-', number), number, NULL, NULL, to_service_name, message_type_name, message_body, due
    FROM ssbroker_internal.scheduled WITH (NOLOCK)
    UNION ALL
    SELECT CONCAT(N'lib-', id), id, NULL, NULL, to_service_name, message_type_name, message_body, due
    FROM ssbroker.delayed_messages WITH (NOLOCK)
) AS waiting (id, number, name, cron, service, message_type, body, due)
ORDER BY due, number, name;
