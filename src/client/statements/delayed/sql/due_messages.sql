-- Takes up to $(page) delayed messages that are due, in the open transaction.
--
-- $(order): ORDER BY due and id, from the oldest or the newest. A condition for @from, @to and @key may precede it.
SELECT TOP ($(page)) id, from_service_name, to_service_name, contract_name, broker_instance, order_key,
    message_type_name, message_body, requires_encryption
-- A second pump waits here for the first, so that no message is sent twice.
FROM [ssbroker].[delayed_messages] WITH (UPDLOCK, ROWLOCK)
-- The time is rounded as the column is, so that a message without a delay is due at once.
WHERE due <= CAST(SYSUTCDATETIME() AS datetime2(3))
$(order);
