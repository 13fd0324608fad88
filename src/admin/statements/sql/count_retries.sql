-- Counts the retries or the requeued dead letters of each queue. Rows in flight are locked and left out.
--
-- $(table): the table. $(rows): a condition for its rows. $(due): the column with the time at which a row is due.
-- $(newest): the highest id, or NULL. $(is_letter): whether a row is a requeued letter that is on no retry schedule.
SELECT queue_name AS queue,
    DATEDIFF_BIG(millisecond, MIN($(due)), SYSUTCDATETIME()) AS due_milliseconds,
    COUNT_BIG(*) AS retries,
    $(newest) AS newest,
    COUNT_BIG(CASE WHEN $(due) <= SYSUTCDATETIME() THEN 1 END) AS due_rows,
    DATEDIFF_BIG(millisecond, '20000101', MAX(CASE WHEN $(due) <= SYSUTCDATETIME() THEN $(due) END)) AS latest_due,
    COUNT_BIG(CASE WHEN $(is_letter) THEN 1 END) AS letters,
    COUNT_BIG(DISTINCT CASE WHEN $(is_letter) AND $(due) <= SYSUTCDATETIME() THEN conversation_group_id END)
        AS letter_groups
FROM $(table) WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
WHERE $(rows)
GROUP BY queue_name;
