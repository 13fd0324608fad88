-- Fragment: one row for each of the first 256 of @count positions. The position is 16 * high.n + low.n.
--
-- The server expects a table variable to have one row, and could then scan the other side of a join for each row.
(
    SELECT n
    FROM (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS digits (n)
    WHERE 16 * n < @count
) AS high
JOIN (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9), (10), (11), (12), (13), (14), (15)) AS low (n)
    ON 16 * high.n + low.n < @count
