-- Stores a message (@sequence, @type, @body) for the request @handle, in the receiving transaction. Returns one row:
-- stored, 0 if the request is not remembered.
--
-- @ended: 1 if this side of the conversation ends with the message.
SET NOCOUNT ON;
DECLARE @stored int;
UPDATE [ssbroker].[waiters]
SET message_sequence_number = @sequence, is_ended = @ended
WHERE conversation_handle = @handle;
SET @stored = @@ROWCOUNT;
IF @stored > 0
    INSERT INTO [ssbroker].[waiter_messages] (conversation_handle, message_sequence_number, message_type_name, message_body)
    VALUES (@handle, @sequence, @type, @body);
SELECT @stored AS stored;
