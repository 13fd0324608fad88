-- Fragment: copies @received to the work items.
--
-- $(queue), $(due): expressions for the queue's name, and for the time at which the rows are due.
-- $(columns): any further columns, such as the lease of a job, and then the columns of a message except its body.
-- $(values): the values of those columns.
INSERT INTO [ssbroker].[work_items] (queue_name, stored, due, attempts, $(columns), message_body)
SELECT $(queue), SYSUTCDATETIME(), $(due), 0, $(values), message_body
FROM @received
-- The identity column preserves this order.
ORDER BY queuing_order
