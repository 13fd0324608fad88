-- Turns the due rows of ssbroker.retries, or the requeued rows of ssbroker.dead_letters, into jobs.
SET NOCOUNT, XACT_ABORT ON;
$(received_table)
BEGIN TRANSACTION;
WITH taken AS (
    SELECT TOP ($(most)) * FROM $(waiting_rows) AND $(due) <= SYSUTCDATETIME()
    ORDER BY $(due), id
)
DELETE FROM taken
OUTPUT $(deleted_columns), deleted.id INTO @received ($(header_columns), message_body, queuing_order);
-- Copies @received to ssbroker.work_items.
$(insert_received);
COMMIT TRANSACTION;
SELECT COUNT(*) AS moved FROM @received;
