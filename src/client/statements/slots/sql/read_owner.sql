-- Fragment: sets @owner to the part of a slot's group id that identifies this database.
--
-- As text, such an id has the mark of a pool and a hash of the destination in its first 24 characters. The next 8 are
-- the owner, and the last 4 are the number of the slot.
DECLARE @owner nchar(8) = (
    SELECT LEFT(CONVERT(nchar(36), service_broker_guid), 8)
    FROM sys.databases WITH (NOLOCK)
    WHERE database_id = DB_ID()
);
