-- Deletes the row @id if it has the lease @held and is not locked. @got becomes 1 if so, and otherwise 0.
DELETE w
FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK)
WHERE id = @id AND lease = @held;
SET @got = @@ROWCOUNT;
