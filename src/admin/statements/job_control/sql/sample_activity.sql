-- The rows by which two samples of a paused queue show that a consumer still takes its jobs.
DECLARE @now datetime2(3) = SYSUTCDATETIME();
-- How many messages each conversation has brought. This shows a consumer that takes each message at once. It is read
-- before the queue, so a message that is counted here and missing there has been taken.
SELECT TOP (@most) N'open' AS kind, conversation_handle, receive_sequence
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE state = 'CO' AND receive_sequence > 0 AND NOT ($(is_for_requester))
    AND service_id IN (SELECT service_id FROM sys.services WITH (NOLOCK) WHERE service_queue_id = OBJECT_ID(@queue));
-- The server may discard later messages of an ended conversation, but a target's first one has reached the queue.
SELECT TOP (@most) N'ended' AS kind, conversation_handle
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE state <> 'CO' AND is_initiator = 0 AND receive_sequence > 0 AND NOT ($(is_for_requester))
    AND service_id IN (SELECT service_id FROM sys.services WITH (NOLOCK) WHERE service_queue_id = OBJECT_ID(@queue));
-- These must not leave: the first messages, and the jobs that are due soon.
SELECT TOP (@most) N'message' AS kind, CONCAT(N'message ', queuing_order) AS item, conversation_handle, message_sequence_number
FROM $(queue) WITH (NOLOCK)
WHERE $(is_backlog)
ORDER BY queuing_order;
SELECT TOP (@most) N'job' AS kind, CONCAT(N'job ', id, N' ', attempts) AS item
FROM [ssbroker].[work_items] WITH (NOLOCK)
WHERE queue_name = @queue AND due <= DATEADD(second, 10, @now) AND lease IS NULL
ORDER BY due, id;
-- These must not appear: leases.
SELECT CASE WHEN started IS NULL THEN N'old lease' ELSE N'lease' END AS kind, CONCAT(id, N' ', lease) AS item
FROM [ssbroker].[work_items] WITH (NOLOCK)
WHERE queue_name = @queue AND leased_until > @now;
