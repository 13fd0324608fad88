-- Up to @most conversations of the queue @queue that the peer has ended (DI) or that have failed (ER).
--
-- $(filter): AND with a condition for the group @group, or for having no row in ssbroker.work_items; or nothing.
SELECT TOP (@most) e.conversation_handle
FROM sys.conversation_endpoints AS e WITH (NOLOCK)
JOIN sys.services AS s WITH (NOLOCK) ON s.service_id = e.service_id
WHERE e.state IN ('DI', 'ER') AND s.service_queue_id = OBJECT_ID(@queue) $(filter);
-- For the queue of a watch, a call of the procedure that resumes watches (sql/17-watches.sql); otherwise nothing
$(resume_watches)
