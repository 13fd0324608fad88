-- Releases the item of a long worker after a failure. Its take has counted an attempt, which @uncounted undoes. A
-- process that was asked to stop has undone it already.
UPDATE w
SET lease = NULL,
    leased_until = NULL,
    due = DATEADD(second, @seconds, DATEADD(millisecond, @milliseconds, SYSUTCDATETIME())),
    last_reason = @reason,
    attempts = CASE WHEN attempts > @uncounted THEN attempts - @uncounted ELSE 0 END
FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
WHERE id = @id AND lease = @lease;
