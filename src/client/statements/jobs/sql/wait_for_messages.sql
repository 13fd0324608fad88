-- Waits until the queue has a message, without receiving it.
DECLARE @group uniqueidentifier;
WAITFOR (GET CONVERSATION GROUP @group FROM $(queue)), TIMEOUT $(milliseconds);
SELECT CASE WHEN @group IS NULL THEN 0 ELSE 1 END AS is_ready;
