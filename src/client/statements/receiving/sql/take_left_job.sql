-- Fragment: takes one due job without a valid lease, which a consumer of jobs has left. Like take_waiting_row.sql, it
-- deletes the row in the open transaction.
--
-- $(locked_rows): ssbroker.work_items WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK, FORCESEEK), and a WHERE clause
--     for the jobs of this queue.
-- $(deleted_columns): the columns of the message.
DECLARE @now datetime2(3) = SYSUTCDATETIME();
WITH taken AS (
    SELECT TOP (1) *
    FROM $(locked_rows)
        AND due <= @now
        AND (lease IS NULL OR leased_until <= @now)
        -- jobs/sql/waits_for_conversation.sql
        AND $(waits_for_conversation) = 0
    ORDER BY due, id
)
DELETE FROM taken
OUTPUT $(deleted_columns), deleted.attempts
