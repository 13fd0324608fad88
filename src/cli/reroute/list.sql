DECLARE @service nvarchar(256) = @P1;
{% include "pooled" %}

SELECT p.handle, p.conversation_group, s.name AS from_service, c.name AS contract, p.broker, p.names_broker,
    CAST(ISNULL(p.is_retired, 0) AS bit) AS is_retired,
    -- The pump gives a target as long to reply before it ends an idle dialog within one database.
    CAST(CASE WHEN p.used < DATEADD(minute, -10, SYSUTCDATETIME()) THEN 1 ELSE 0 END AS bit) AS is_long_unused,
    (SELECT COUNT_BIG(*) FROM sys.transmission_queue AS t WITH (NOLOCK) WHERE t.conversation_handle = p.handle) AS pending
FROM @pooled AS p JOIN sys.services AS s WITH (NOLOCK) ON s.service_id = p.service_id
JOIN sys.service_contracts AS c WITH (NOLOCK) ON c.service_contract_id = p.contract_id
ORDER BY s.name, p.broker, p.handle;
