-- The columns that only a row of ssbroker.work_items has in a list.
attempts, due, stored, message_enqueue_time AS sent, lost_leases,
DATALENGTH(message_body) AS body_length
