-- Stores @count messages until they are due. One INSERT also fires the table's trigger only once.
--
-- $(rows): 1, 5, 20 or 100 rows, each with its position and a parameter for every other column. A row has either a moment or a delay.
-- $(encryption): ", requires_encryption" if a message requires that and the table has the column, as since schema version 7.
INSERT INTO [ssbroker].[delayed_messages] (
    due, from_service_name, to_service_name, contract_name, broker_instance, order_key, message_type_name,
    message_body $(encryption)
)
SELECT
    ISNULL(moment, DATEADD(second, seconds, DATEADD(millisecond, milliseconds, SYSUTCDATETIME()))),
    from_service_name, to_service_name, contract_name, broker_instance, order_key, message_type_name,
    message_body $(encryption)
FROM (VALUES $(rows)) AS given (
    position, moment, seconds, milliseconds, from_service_name, to_service_name, contract_name, broker_instance, order_key,
    message_type_name, message_body, requires_encryption
)
WHERE position < @count
-- Messages with the same time are sent in the order of their ids. Documented: only ORDER BY guarantees the order of identities.
ORDER BY position;
