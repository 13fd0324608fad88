-- Fragment: returns the length in place of a body that has more than $(most) bytes.
--
-- $(take): takes the messages into @received.
-- $(header_columns): the columns of a message except its body.
$(take);
SELECT $(header_columns),
    CASE WHEN DATALENGTH(message_body) <= $(most) THEN message_body END AS message_body,
    CASE WHEN DATALENGTH(message_body) > $(most) THEN CAST(DATALENGTH(message_body) AS bigint) END AS withheld_bytes
FROM @received
ORDER BY queuing_order
