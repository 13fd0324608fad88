-- The conversation groups of the first messages up to the position @last, the oldest first.
SELECT conversation_group_id
FROM (
    SELECT TOP (@most) conversation_group_id, queuing_order
    FROM $(queue) WITH (NOLOCK)
    WHERE $(is_backlog) AND queuing_order <= @last
) AS messages
GROUP BY conversation_group_id
ORDER BY MIN(queuing_order);
