-- Fragment: moves messages to ssbroker.work_items, and returns them without their bodies, which stay on the server.
--
-- $(take): takes the messages into @received.
-- $(header_columns): the columns of a message except its body.
$(take);
-- insert_received.sql
$(insert_received);
SELECT $(header_columns), CAST(NULL AS varbinary(max)) AS message_body
FROM @received
ORDER BY queuing_order
