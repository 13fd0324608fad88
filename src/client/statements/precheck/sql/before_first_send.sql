-- Returns the message types of the contract @contract that this login can see, and then one row with last_unsent, since and
-- is_outdated. The results of check_destination.sql follow.
SELECT t.name, CAST(t.validation AS nvarchar(2)) AS validation
FROM sys.service_contracts AS c WITH (NOLOCK)
JOIN sys.service_contract_message_usages AS u WITH (NOLOCK) ON u.service_contract_id = c.service_contract_id
JOIN sys.service_message_types AS t WITH (NOLOCK) ON t.message_type_id = u.message_type_id
WHERE c.name = @contract;

-- unsent/sql/read_last_unsent.sql
$(read_last_unsent)
-- $(since): the time ten seconds ago.
SELECT @last_unsent AS last_unsent, $(since) AS since, $(is_outdated) AS is_outdated;

$(check_destination)
