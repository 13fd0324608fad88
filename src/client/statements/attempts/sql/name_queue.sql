-- Fragment: names the queue in the row of the message (@handle, @sequence), before that row gets an error. The security
-- policy then hides it from the consumers of other queues.
--
-- @service, @queue: where the message was received. The login may not see the service, and the caller may not know the queue.
-- It declares @queue_id, which stays NULL before schema version 6.
DECLARE @queue_id int;
IF COL_LENGTH(N'ssbroker.attempts', N'queue_id') IS NOT NULL
BEGIN
    -- The queue comes first: a requeued dead letter stays with its old queue after its service has moved.
    SET @queue_id = OBJECT_ID(@queue, N'SQ');
    IF @queue_id IS NULL
        SET @queue_id = (SELECT service_queue_id FROM sys.services WITH (NOLOCK) WHERE name = @service);
    -- Dynamic, because an older table would fail the whole request at this column.
    EXEC sp_executesql N'UPDATE [ssbroker].[attempts] SET queue_id = @queue_id
        WHERE conversation_handle = @handle AND message_sequence_number = @sequence AND queue_id IS NULL;',
        N'@queue_id int, @handle uniqueidentifier, @sequence bigint', @queue_id, @handle, @sequence;
END;
