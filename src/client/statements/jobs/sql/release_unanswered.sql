-- Releases the rows that a request leased if its response was lost. @uncounted is 1 for a long worker, whose take has
-- counted an attempt.
UPDATE w
SET lease = NULL,
    leased_until = NULL,
    due = CASE WHEN due > SYSUTCDATETIME() THEN SYSUTCDATETIME() ELSE due END,
    attempts = attempts - @uncounted
FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
WHERE queue_name = @queue AND lease = @lease;
