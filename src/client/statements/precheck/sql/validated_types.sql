-- The message types of the contract @contract that have a validation.
SELECT t.name
FROM sys.service_contracts AS c WITH (NOLOCK)
JOIN sys.service_contract_message_usages AS u WITH (NOLOCK) ON u.service_contract_id = c.service_contract_id
JOIN sys.service_message_types AS t WITH (NOLOCK) ON t.message_type_id = u.message_type_id
WHERE c.name = @contract AND t.validation <> 'N';
