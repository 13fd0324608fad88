-- Condition: an endpoint leads to the destination that read_destination.sql has read. Its group does not say that,
-- because two destinations can have the same hash.
far_service = @to
AND service_id = @own_service
AND service_contract_id = @own_contract
-- An endpoint also shows a broker instance that was never named, once that has acknowledged a message.
AND (@far_instance IS NULL OR UPPER(far_broker_instance) = @far_instance)
