-- The indexes of those of ssbroker's tables that the login can see. A table without a clustered index has a row without a name.
-- Two tables of older versions lack an index together with a column. They are outdated and not damaged, so they are left out.
SELECT s.name + N'.' + t.name AS [table], i.name AS name, i.index_id AS id, i.is_primary_key AS is_primary_key, i.is_disabled AS is_disabled
FROM $(database).sys.schemas AS s WITH (NOLOCK)
JOIN $(database).sys.tables AS t WITH (NOLOCK) ON t.schema_id = s.schema_id
JOIN $(database).sys.indexes AS i WITH (NOLOCK) ON i.object_id = t.object_id
WHERE s.name IN (N'ssbroker', N'ssbroker_internal')
    AND (t.name NOT IN (N'work_items', N'outgoing') OR EXISTS (
        SELECT 1 FROM $(database).sys.columns AS c WITH (NOLOCK) WHERE c.object_id = t.object_id AND c.name IN (N'lost_leases', N'hold_id')));
