-- The SENDs of the open transaction together with its COMMIT.
--
-- A SEND locks its dialog until the commit. In one request, no such lock waits for the client, which may be frozen.
SET NOCOUNT ON;
-- A nested or doomed transaction returns no row, and nothing is done.
IF @@TRANCOUNT <> 1 OR XACT_STATE() <> 1
    RETURN;
-- send_on_dialogs.sql, or nothing without messages
$(sends)
-- In the transaction of a job: SET LOCK_TIMEOUT, and then jobs/sql/complete_job.sql
$(complete_job)
SET LOCK_TIMEOUT -1;
COMMIT TRANSACTION;
SELECT 1 AS is_committed;

-- sp_executesql raises error 266 if the transaction count changes, so an empty transaction stays open.
BEGIN TRANSACTION;
-- Except after a job: SAVE TRANSACTION ssb_before_receive; SAVE TRANSACTION ssb_before_handling;
$(savepoints)
