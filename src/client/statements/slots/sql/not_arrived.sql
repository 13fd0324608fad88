-- Compares what the initiator @handle has sent with what its target has received. Unlike sys.transmission_queue, this
-- does not need db_owner. Returns one row: pending, NULL if something was sent and this login sees no target in this
-- database.
DECLARE @id uniqueidentifier, @sent bigint, @received bigint;

SELECT @id = conversation_id, @sent = send_sequence
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_handle = @handle;

SELECT @received = receive_sequence
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_id = @id AND is_initiator = 0;

SELECT CASE WHEN @sent = 0 THEN @sent ELSE @sent - @received END AS pending;
