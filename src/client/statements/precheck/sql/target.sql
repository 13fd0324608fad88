-- Returns two results about the service @to. The first has one row about this database and its routes. If the login sees the
-- service here, the second has a row for each of its contracts, or one without a contract.
SELECT DB_NAME() AS database_name,
    (SELECT is_broker_enabled FROM sys.databases WITH (NOLOCK) WHERE name = DB_NAME()) AS is_broker_enabled,
    ISNULL(HAS_PERMS_BY_NAME(QUOTENAME(DB_NAME()), N'DATABASE', N'VIEW DEFINITION'), 0) AS sees_all,
    COUNT(CASE WHEN remote_service_name = @to THEN 1 END) AS own_routes,
    COUNT(CASE WHEN remote_service_name IS NULL AND UPPER(address) <> N'LOCAL' THEN 1 END) AS default_routes
FROM sys.routes WITH (NOLOCK);

SELECT q.is_enqueue_enabled, c.name AS contract
FROM sys.services AS s WITH (NOLOCK)
LEFT JOIN sys.service_queues AS q WITH (NOLOCK) ON q.object_id = s.service_queue_id
LEFT JOIN sys.service_contract_usages AS u WITH (NOLOCK) ON u.service_id = s.service_id
LEFT JOIN sys.service_contracts AS c WITH (NOLOCK) ON c.service_contract_id = u.service_contract_id
WHERE s.name = @to
ORDER BY c.name;
