-- Counts the due rows of the delayed messages in $(table), for each pair of services. $(table_name) is its name as a literal.
--
-- It reads at most 10,000 rows, and none without the permission.
IF HAS_PERMS_BY_NAME($(table_name), N'OBJECT', N'SELECT') = 1
    SELECT from_service_name AS from_service, to_service_name AS service, COUNT_BIG(*) AS count,
        DATEDIFF_BIG(second, MIN(due), SYSUTCDATETIME()) AS seconds
    FROM (
        SELECT TOP (10000) from_service_name, to_service_name, due
        FROM $(table) WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
        WHERE due <= SYSUTCDATETIME()
    ) AS d
    GROUP BY from_service_name, to_service_name;
