-- Fragment: marks the groups of @listed whose messages wait for a stored letter. A letter on a retry schedule holds up
-- nothing, and neither do the later letters of its conversation.
--
-- $(all_retries), $(all_requeued): the table WITH (NOLOCK), and a WHERE clause for the rows that wait for the queue.
-- @most_attempts, @longest_wait: a letter with more attempts, or one that is due in more seconds, is on a schedule.
IF HAS_PERMS_BY_NAME(N'ssbroker.retries', N'OBJECT', N'DELETE') = 1
    UPDATE @listed
    SET has_letters = 1
    WHERE id IN (
        SELECT conversation_group_id
        FROM $(all_retries)
            AND message_enqueue_time IS NULL
            AND due <= DATEADD(second, @longest_wait, SYSUTCDATETIME())
        GROUP BY conversation_group_id, conversation_handle
        HAVING MAX(retries) = 0 AND MAX(attempts) <= @most_attempts
    );
ELSE IF HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'DELETE') = 1
    UPDATE @listed
    SET has_letters = 1
    WHERE id IN (SELECT conversation_group_id FROM $(all_requeued));
