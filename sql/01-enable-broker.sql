-- Turns Service Broker on in the current database.
--
-- Needs ALTER on the database. Enabling waits until no other session uses the database, and it is never forced here: to
-- throw the others out, run the statement yourself WITH ROLLBACK IMMEDIATE. The message has its own batch, so that it
-- appears before the wait.
IF EXISTS (SELECT 1 FROM sys.databases WHERE database_id = DB_ID() AND is_broker_enabled = 0)
    PRINT N'Enabling Service Broker needs the database to itself, '
        + N'so this script waits until every other session has left it.';
GO
IF EXISTS (SELECT 1 FROM sys.databases WHERE database_id = DB_ID() AND is_broker_enabled = 0)
    ALTER DATABASE CURRENT SET ENABLE_BROKER;
GO
-- A restore from another server can leave the database without a valid owner. Only a login that sees all logins can
-- tell that the owner's is gone.
IF EXISTS (
    SELECT 1
    FROM sys.databases AS d
    JOIN sys.database_principals AS p ON p.principal_id = 1
    WHERE d.database_id = DB_ID()
        AND (p.sid <> d.owner_sid
            OR SUSER_SNAME(d.owner_sid) IS NULL AND HAS_PERMS_BY_NAME(NULL, NULL, N'VIEW ANY DEFINITION') = 1))
    PRINT CONCAT(
        N'The owner of this database does not match a login of this server, so messages may not arrive (error 15517). ',
        N'Run: ALTER AUTHORIZATION ON DATABASE::', QUOTENAME(DB_NAME()), N' TO ',
        QUOTENAME(ISNULL(SUSER_SNAME(0x01), N'sa')),
        N'; If the database is TRUSTWORTHY, choose a login with fewer permissions.');
GO
