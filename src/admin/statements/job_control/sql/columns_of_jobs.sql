-- The columns that only a row of ssbroker.work_items has in a list.
attempts, due, stored, message_enqueue_time AS sent, lost_leases,
DATALENGTH(message_body) AS body_length,
postponements, first_reason AS first_error, host, process_id,
-- `started` keeps its value when a lease runs out.
CASE WHEN leased_until > @now THEN started END AS started,
CASE WHEN leased_until > @now THEN DATEDIFF_BIG(millisecond, started, @now) END AS milliseconds
