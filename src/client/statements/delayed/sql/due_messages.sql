-- Takes up to $(page) delayed messages that are due, in the open transaction.
--
-- $(order): ORDER BY due and id, from the oldest or the newest. A condition for @from, @to and @key may precede it.
-- The rows have requires_encryption only since schema version 7.
SELECT TOP ($(page)) *
-- A second pump waits here for the first, so that no message is sent twice.
FROM [ssbroker].[delayed_messages] WITH (UPDLOCK, ROWLOCK)
-- The time is rounded as the column is, so that a message without a delay is due at once.
WHERE due <= CAST(SYSUTCDATETIME() AS datetime2(3))
$(order);
