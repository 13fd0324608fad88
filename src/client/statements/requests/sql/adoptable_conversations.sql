-- Up to 200 conversations of the service @service with ready messages in the queue $(queue), which a requester takes
-- over from outside its own conversation group @group.
--
-- $(is_marked): the condition that the group's id starts with the mark of a requester.
-- $(is_held): the condition that APPLOCK_TEST finds the group's application lock taken, so its requester is connected.
SELECT TOP (200) q.conversation_handle, q.conversation_group_id
FROM (
    SELECT DISTINCT conversation_handle, conversation_group_id
    FROM $(queue) WITH (NOLOCK)
    WHERE status = 1 AND service_name = @service AND conversation_group_id <> @group
) AS q
WHERE (($(is_marked)) AND NOT ($(is_held)))
    -- or_unmarked.sql or nothing
    $(or_unmarked)
    -- OR q.conversation_handle IN (the conversations that callers have attached to), or nothing
    $(or_attached);
