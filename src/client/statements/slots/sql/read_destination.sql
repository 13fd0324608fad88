-- Fragment: reads where the new dialog @handle leads. A sender often cannot see its service or its contract in the
-- catalog, so a dialog that is begun and rolled back is the only way to learn their ids.
SELECT @own_service = service_id, @own_contract = service_contract_id, @far_instance = UPPER(far_broker_instance)
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_handle = @handle;
