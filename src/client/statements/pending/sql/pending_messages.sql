-- The next $(page) unacknowledged application messages of the conversation @handle, after the sequence number @after.
--
-- They are about to be sent again, so the result must be complete and committed, and this query takes locks. After a
-- lock timeout (1222) the repair is rolled back and repeated.
SELECT TOP ($(page)) message_sequence_number, message_type_name, message_body
FROM sys.transmission_queue
WHERE conversation_handle = @handle AND message_sequence_number > @after
    AND is_conversation_error = 0 AND is_end_of_dialog = 0
ORDER BY message_sequence_number;
