-- Fragment: deletes the work item @id in the open transaction and returns its message, if it still has the lease @lease.
--
-- $(deleted_columns): the columns of the message.
DELETE w
OUTPUT $(deleted_columns), deleted.attempts
FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
WHERE id = @id AND lease = @lease
