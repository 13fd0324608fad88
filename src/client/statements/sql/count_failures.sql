-- For each queue, the number of its rows that have failed, their most common error, and the host that has it most often.
SELECT q.queue_name AS queue, q.count AS count, e.reason AS reason, e.host AS host
FROM (
    SELECT queue_name, COUNT_BIG(*) AS count FROM $(table) WITH ($(hints)) WHERE $(has_failed) GROUP BY queue_name
) AS q
OUTER APPLY (
    SELECT TOP (1) MIN(s.reason) AS reason, s.host AS host
    FROM (
        -- A sample from all over the table, because the first rows tend to share one cause.
        SELECT TOP (1000)
            LEFT($(reason), CHARINDEX(NCHAR(10) + N'Stack trace:', $(reason) + NCHAR(10) + N'Stack trace:') - 1)
                COLLATE Latin1_General_BIN2 AS reason,
            $(host) AS host
        FROM $(table) WITH ($(hints))
        WHERE queue_name = q.queue_name AND $(reason) IS NOT NULL AND $(has_failed)
        ORDER BY id % 65521 * 40503 % 65521
    ) AS s
    -- Errors that differ only in numbers and hexadecimal ids count as one.
    CROSS APPLY (SELECT $(without_digits) AS pattern) AS p
    GROUP BY p.pattern, s.host
    ORDER BY SUM(COUNT(*)) OVER (PARTITION BY p.pattern) DESC, CASE WHEN s.host IS NULL THEN 0 ELSE COUNT(*) END DESC, MIN(s.reason)
) AS e;
