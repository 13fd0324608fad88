-- The columns that only a row of ssbroker.finished_jobs has in a list.
attempts, stored, message_enqueue_time AS sent, body_length, host, process_id, started, finished,
DATEDIFF_BIG(millisecond, started, finished) AS milliseconds
