-- The last result has one row: contract, that of the conversation @handle.
DECLARE @contract nvarchar(256);
-- No message has a higher number, so the procedure's own result is empty.
EXEC [ssbroker].[pending_messages] @handle, 9223372036854775807, @contract OUTPUT;
SELECT @contract AS contract;
