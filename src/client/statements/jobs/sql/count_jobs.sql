-- Counts the jobs of each queue, for a login that cannot read the view ssbroker.job_counts.
DECLARE @now datetime2(3) = SYSUTCDATETIME();
SELECT queue_name AS queue,
    SUM(CAST(CASE WHEN leased_until > @now THEN 1 ELSE 0 END AS bigint)) AS running,
    SUM(CAST(CASE WHEN lease IS NULL AND due > @now AND last_reason IS NOT NULL THEN 1 ELSE 0 END AS bigint)) AS waiting,
    SUM(CAST(CASE WHEN due <= @now AND (lease IS NULL OR leased_until <= @now) THEN 1 ELSE 0 END AS bigint)) AS due,
    -- A job counts as failing once it has failed again and its first failure is an hour old.
    SUM(CAST(CASE WHEN attempts > 1 AND first_failed <= DATEADD(hour, -1, @now) THEN 1 ELSE 0 END AS bigint)) AS failing,
    SUM(CAST(CASE WHEN postponements > 0 AND attempts + postponements >= 100 THEN 1 ELSE 0 END AS bigint)) AS postponed,
    DATEDIFF_BIG(second,
        MIN(CASE WHEN due <= @now AND (lease IS NULL OR leased_until <= @now) THEN due ELSE @now END), @now) AS due_seconds
FROM $(table) WITH (NOLOCK)
WHERE lost_leases IS NOT NULL
GROUP BY queue_name;
