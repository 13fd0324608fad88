-- Counts what a run has left in the database. The columns are the fields of `Contents` in database.rs.
SELECT
    (
        -- This is faster than COUNT on a long queue.
        SELECT SUM(p.rows)
        FROM sys.internal_tables AS t
        JOIN sys.partitions AS p ON p.object_id = t.object_id AND p.index_id = 1
        WHERE t.parent_object_id = OBJECT_ID(N'dbo.bt')
    ) + (SELECT COUNT_BIG(*) FROM ssbroker.work_items) AS waiting,
    (SELECT COUNT_BIG(DISTINCT message_body) FROM dbo.bi WHERE message_type_name = N'DEFAULT') AS replies,
    (SELECT COUNT_BIG(DISTINCT body) FROM dbo.bs) AS inserted,
    (SELECT COUNT_BIG(*) - COUNT_BIG(DISTINCT body) FROM dbo.bs) AS inserted_twice,
    (
        SELECT COUNT_BIG(*)
        FROM sys.conversation_endpoints AS e
        JOIN sys.services AS s ON s.service_id = e.service_id
        WHERE s.name = N'//b/t' AND e.state IN ('DO', 'CD')
    ) AS ended_by_target,
    (
        SELECT COUNT_BIG(*)
        FROM sys.conversation_endpoints AS e
        JOIN sys.services AS s ON s.service_id = e.service_id
        WHERE s.name = N'//b/i' AND e.state = 'DI'
    ) AS left_to_initiator;
