-- Counts the failed messages of each queue in the dead-letter table $(table). $(late_reply) is the reason of a late reply.
--
-- ix_dead_letters_cause has no reason, so that is read only for expired messages.
SELECT queue_name AS queue, COUNT_BIG(*) AS count, DATEDIFF_BIG(second, MIN(parked), SYSUTCDATETIME()) AS seconds
FROM (
    SELECT queue_name, parked
    FROM $(table) WITH (NOLOCK)
    WHERE cause NOT IN (N'cancelled', N'requeued', N'expired')
    UNION ALL
    SELECT queue_name, parked
    FROM $(table) WITH (NOLOCK)
    WHERE cause = N'expired' AND reason <> N'$(late_reply)'
) AS failed
GROUP BY queue_name;
