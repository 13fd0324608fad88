-- For TestBroker: turns the next message of one conversation into a job that is leased for @span milliseconds.
SET NOCOUNT, XACT_ABORT ON;
$(received_table)
DECLARE @until datetime2(3) = DATEADD(millisecond, @span, SYSUTCDATETIME());
BEGIN TRANSACTION;
RECEIVE TOP (1) $(header_columns), message_body, queuing_order
FROM $(queue) INTO @received WHERE conversation_handle = @handle;
-- Copies @received to ssbroker.work_items, with the lease.
$(insert_received);
COMMIT TRANSACTION;
SELECT CAST(SCOPE_IDENTITY() AS bigint) AS id, $(header_columns), message_body FROM @received;
