-- Counts the messages up to the position @last that wait in a queue for its consumer of jobs.
SELECT COUNT_BIG(CASE WHEN $(is_user_message) THEN 1 END) AS messages,
    COUNT_BIG(CASE WHEN $(is_user_message) AND $(matches) THEN 1 END) AS matches,
    MAX(queuing_order) AS last
FROM $(queue) WITH (NOLOCK)
WHERE $(is_backlog) AND queuing_order <= @last;
