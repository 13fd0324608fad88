-- Undoes one attempt of the message (@handle, @sequence) that was counted before its handler ran.
UPDATE [ssbroker].[attempts]
SET attempts = attempts - 1
WHERE conversation_handle = @handle AND message_sequence_number = @sequence;

DELETE FROM [ssbroker].[attempts]
WHERE conversation_handle = @handle AND message_sequence_number = @sequence AND attempts <= 0;
