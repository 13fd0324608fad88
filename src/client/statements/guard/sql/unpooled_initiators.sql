-- Fragment of check_all_shared.sql: one row for each of the first 256 @handles whose initiator this login sees, and whose
-- group does not start with $(pool_mark), the mark of a pool. TOP inside APPLY keeps each lookup a seek.
FROM (
    SELECT n
    FROM (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS digits (n)
    WHERE 16 * n < @count
) AS high
JOIN (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS low (n)
    ON 16 * high.n + low.n < @count
CROSS APPLY (
    SELECT TOP (1) e.conversation_id
    FROM sys.conversation_endpoints AS e WITH (NOLOCK)
    WHERE e.conversation_handle = CAST(SUBSTRING(@handles, 16 * (16 * high.n + low.n) + 1, 16) AS uniqueidentifier)
) AS own
CROSS APPLY (
    SELECT TOP (1) e.conversation_handle, e.conversation_group_id
    FROM sys.conversation_endpoints AS e WITH (NOLOCK)
    WHERE e.conversation_id = own.conversation_id AND e.is_initiator = 1
) AS initiator
WHERE CONVERT(nchar(36), initiator.conversation_group_id) NOT LIKE N'$(pool_mark)%'
