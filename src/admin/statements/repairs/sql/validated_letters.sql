-- The dead letters among $(ids) whose body the target will validate, so that the client can check it first.
-- send_again.sql rejects a body that differs from the checked one, so this needs no lock.
SELECT m.id, m.message_type_name, m.message_body, HASHBYTES('SHA2_256', m.message_body) AS body_hash
FROM (VALUES ($(ids))) AS wanted (id)
JOIN [ssbroker].[dead_letters] AS m WITH (NOLOCK) ON m.id = wanted.id
JOIN sys.service_message_types AS t WITH (NOLOCK) ON t.name = m.message_type_name COLLATE Latin1_General_BIN
WHERE t.validation <> 'N' AND DATALENGTH(m.message_body) > 0;
