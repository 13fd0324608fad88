-- Stores a message until it is due. There is one parameter for each column.
--
-- $(due): @due, or the server's time plus @seconds and @milliseconds.
INSERT INTO [ssbroker].[delayed_messages] (
    due, from_service_name, to_service_name, contract_name, broker_instance, order_key, message_type_name, message_body
)
VALUES ($(due), @from, @to, @contract, @instance, @key, @type, @body);
