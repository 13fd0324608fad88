-- Counts the messages of a table whose queue this login does not see, by their queue and service.
IF HAS_PERMS_BY_NAME(N'ssbroker.$(table)', N'OBJECT', N'SELECT') = 1
    SELECT N'$(table)' AS [table], g.queue_name AS queue, g.service_name AS service, g.count AS count,
        CAST(g.is_waiting AS bit) AS is_waiting
    FROM (
        SELECT m.queue_name, m.service_name, m.is_waiting, COUNT_BIG(*) AS count
        FROM ($(rows)) AS m
        GROUP BY m.queue_name, m.service_name, m.is_waiting
    ) AS g
    WHERE g.queue_name COLLATE DATABASE_DEFAULT NOT IN ($(queues));
