-- Up to @matches messages whose body or error contains a text, among the first @rows of a table or queue. It takes no locks.
SELECT TOP (@matches) $(columns), CAST(DATALENGTH(m.message_body) AS bigint) AS stored_bytes,
    SUBSTRING(m.message_body, 1, @bytes) AS body
FROM (SELECT TOP (@rows) * FROM $(source) WITH (NOLOCK) $(selection)) AS m
WHERE $(contains);

-- What the search has left out: further rows, bodies that it cannot read in full, and rows behind a security policy.
SELECT COUNT_BIG(*) AS row_count, CAST(ISNULL(SUM(m.is_partial), 0) AS bigint) AS partial_count,
    CAST(ISNULL(IS_MEMBER(N'ssbroker_consumer'), 0) AS bit) AS is_consumer
FROM (
    SELECT TOP (@rows + 1) CASE WHEN $(is_partial) THEN 1 ELSE 0 END AS is_partial
    FROM $(source) WITH (NOLOCK) $(selection)
) AS m;
