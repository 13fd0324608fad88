-- Counts the jobs with the same queue, state and error. It takes no locks.
DECLARE @now datetime2(3) = SYSUTCDATETIME();
SELECT TOP (@limit) queue_name, state, error, COUNT_BIG(*) AS count
FROM (
    SELECT id, queue_name, $(state) AS state, $(error) COLLATE Latin1_General_BIN2 AS error
    FROM $(table) AS w WITH (NOLOCK)
    WHERE $(condition) AND $(selected)
) AS jobs
GROUP BY queue_name, state, error
-- If every error has its own text, the limit leaves a sample of both old and new jobs.
ORDER BY COUNT_BIG(*) DESC, MAX(id) % 101;
