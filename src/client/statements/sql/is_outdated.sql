-- An expression that is 1 if ssbroker's objects are older than schema version 10, which the other statements rely on.
--
-- Only the definitions of procedures state a version. A member of ssbroker's roles cannot read those, and a small installation
-- has none. So this looks for the newest column of each table, and the newest parameter of each procedure, that a statement
-- names. An object that is missing or hidden from this login counts as current.
CASE
    WHEN EXISTS (
        SELECT 1
        FROM (VALUES
            (N'ssbroker.attempts', N'queue_id'),
            (N'ssbroker.unsent', N'broker_instance'),
            (N'ssbroker.delayed_messages', N'requires_encryption'),
            (N'ssbroker.work_items', N'postponements')
        ) AS needed (table_name, column_name)
        WHERE OBJECT_ID(table_name, N'U') IS NOT NULL AND COL_LENGTH(table_name, column_name) IS NULL
    ) THEN 1
    WHEN EXISTS (
        SELECT 1
        FROM (VALUES
            (N'ssbroker.pending_messages', N'@contract'),
            (N'ssbroker_internal.count_undelivered', N'@since')
        ) AS needed (procedure_name, parameter_name)
        WHERE OBJECT_ID(procedure_name, N'P') IS NOT NULL AND NOT EXISTS (
            SELECT 1
            FROM sys.parameters AS p WITH (NOLOCK)
            WHERE p.object_id = OBJECT_ID(procedure_name, N'P') AND p.name = parameter_name COLLATE CATALOG_DEFAULT
        )
    ) THEN 1
    ELSE 0
END
