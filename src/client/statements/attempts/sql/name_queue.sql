-- Fragment: names the queue in the row of the message (@handle, @sequence), before that row gets an error. The security
-- policy then hides it from the consumers of other queues.
--
-- @service, @queue: where the message was received. The login may not see the service, and the caller may not know the queue.
-- It declares @queue_id.
--
-- The queue comes first: a requeued dead letter stays with its old queue after its service has moved.
DECLARE @queue_id int = OBJECT_ID(@queue, N'SQ');
IF @queue_id IS NULL
    SET @queue_id = (SELECT service_queue_id FROM sys.services WITH (NOLOCK) WHERE name = @service);
UPDATE [ssbroker].[attempts] SET queue_id = @queue_id
WHERE conversation_handle = @handle AND message_sequence_number = @sequence AND queue_id IS NULL;
