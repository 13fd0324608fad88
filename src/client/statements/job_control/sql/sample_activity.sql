-- The rows by which two samples of a paused queue show that a consumer still takes its jobs.
DECLARE @now datetime2(3) = SYSUTCDATETIME();
-- These must not leave: the first messages, and the jobs that are due soon.
SELECT TOP (@most) 'waiting' AS kind, CONCAT('message ', queuing_order) AS item
FROM $(queue) WITH (NOLOCK)
WHERE $(is_backlog)
ORDER BY queuing_order;
SELECT TOP (@most) 'waiting' AS kind, CONCAT('job ', id, ' ', attempts) AS item
FROM [ssbroker].[work_items] WITH (NOLOCK)
WHERE queue_name = @queue AND due <= DATEADD(second, 10, @now) AND lease IS NULL
ORDER BY due, id;
-- These must not appear: leases, and messages that have arrived although the queue is empty. The second kind shows a consumer
-- that takes each message at once.
SELECT CASE WHEN started IS NULL THEN 'old lease' ELSE 'lease' END AS kind, CONCAT(id, ' ', lease) AS item
FROM [ssbroker].[work_items] WITH (NOLOCK)
WHERE queue_name = @queue AND leased_until > @now;
SELECT TOP (@most) 'received' AS kind, CONCAT(conversation_handle, ' ', receive_sequence) AS item
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE state = 'CO' AND receive_sequence > 0 AND NOT ($(is_for_requester))
    AND service_id IN (SELECT service_id FROM sys.services WITH (NOLOCK) WHERE service_queue_id = OBJECT_ID(@queue))
    AND NOT EXISTS (SELECT 1 FROM $(queue) WITH (NOLOCK) WHERE $(is_backlog));
