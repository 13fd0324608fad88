-- Up to @most conversation groups that have ready messages in the queue $(queue), or conversations of the group @group.
--
-- $(unit): conversation_group_id or conversation_handle.
-- $(in_group): AND conversation_group_id = @group, or nothing.
-- $(order): MAX(priority) DESC, MIN(queuing_order), in which RECEIVE would take them, or the reverse.
SELECT TOP (@most) $(unit) AS id, MIN(message_sequence_number) AS first_sequence
FROM $(queue) WITH (NOLOCK)
WHERE status = 1 $(in_group)
GROUP BY $(unit)
ORDER BY $(order);
