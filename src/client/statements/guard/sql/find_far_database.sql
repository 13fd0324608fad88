-- Fragment: sets @far_procedure to sp_executesql in the other database whose broker is @far_broker, if this login
-- can use that database.
SELECT @far_procedure = QUOTENAME(name) + N'.sys.sp_executesql'
FROM sys.databases WITH (NOLOCK)
WHERE CONVERT(nchar(36), service_broker_guid) = @far_broker AND database_id <> DB_ID() AND HAS_DBACCESS(name) = 1;
