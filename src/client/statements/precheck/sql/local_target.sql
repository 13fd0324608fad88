-- Returns one row if the service @to is certain to be in this database: accepts_contract, 0 if it lacks @contract.

-- A route could lead elsewhere, so the login must be able to see all routes and contracts.
IF HAS_PERMS_BY_NAME(QUOTENAME(DB_NAME()), N'DATABASE', N'VIEW DEFINITION') = 1
    AND NOT EXISTS (SELECT 1 FROM sys.routes WITH (NOLOCK) WHERE remote_service_name = @to)
    SELECT (
        SELECT COUNT(*)
        FROM sys.service_contract_usages AS u WITH (NOLOCK)
        JOIN sys.service_contracts AS c WITH (NOLOCK) ON c.service_contract_id = u.service_contract_id
        WHERE u.service_id = s.service_id AND c.name = @contract
    ) AS accepts_contract
    FROM sys.services AS s WITH (NOLOCK)
    WHERE s.name = @to;
