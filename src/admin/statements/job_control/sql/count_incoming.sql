-- Counts the matching messages that wait in another place for the services of @queue.
SELECT COUNT_BIG(*) AS messages
FROM $(place) WITH (NOLOCK)
WHERE to_service_name COLLATE Latin1_General_BIN2 IN (
    SELECT name COLLATE Latin1_General_BIN2 FROM sys.services WITH (NOLOCK) WHERE service_queue_id = OBJECT_ID(@queue)
) AND $(is_user_message) AND $(matches)$(further);
