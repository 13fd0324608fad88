-- Stores @count messages until they are due. One INSERT also fires the table's trigger only once.
--
-- $(rows): 1, 5, 20 or 100 rows, each with its position and a parameter for every other column.
-- $(slot): the last column with its comma, if a row has a slot.
INSERT INTO [ssbroker].[delayed_messages] (
    due, from_service_name, to_service_name, contract_name, broker_instance, order_key, message_type_name,
    message_body, requires_encryption$(slot)
)
SELECT
    DATEADD(second, seconds, DATEADD(millisecond, milliseconds, SYSUTCDATETIME())),
    from_service_name, to_service_name, contract_name, broker_instance, order_key, message_type_name,
    message_body, requires_encryption$(slot)
FROM (VALUES $(rows)) AS given (
    position, seconds, milliseconds, from_service_name, to_service_name, contract_name, broker_instance, order_key,
    message_type_name, message_body, requires_encryption, slot
)
WHERE position < @count
-- Messages with the same time are sent in the order of their ids. Documented: only ORDER BY guarantees the order of
-- identities.
ORDER BY position;
