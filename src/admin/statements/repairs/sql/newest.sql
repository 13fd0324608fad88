-- Up to @limit rows of $(table) with an id below @before, newest first and without their bodies.
--
-- $(table): ssbroker.dead_letters or ssbroker.unsent.
-- $(columns): the columns that only this table has.
SELECT TOP (@limit) id, $(columns), message_type_name, conversation_handle, message_sequence_number, reason,
    DATALENGTH(message_body) AS body_length
FROM $(table) WITH (READPAST, READCOMMITTEDLOCK)
WHERE id < @before
ORDER BY id DESC;
