-- The tables on which the watch @P1 has an enabled guard. It also works without ssbroker_internal.cascade_guards.
SELECT parent_id
FROM sys.triggers
WHERE name LIKE N'ssbroker[_]cascade[_][0-9]%' AND is_disabled = 0
    AND SUBSTRING(name, CHARINDEX(N'_', name, 18) + 1, 128) = @P1;
