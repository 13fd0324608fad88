-- Fragment: deletes the attempt count of the message (@handle, @sequence), which has left its queue.
-- A policy that ends conversations can use the retry table without the table of attempts.
IF OBJECT_ID(N'ssbroker.attempts', N'U') IS NOT NULL
    DELETE FROM [ssbroker].[attempts] WHERE conversation_handle = @handle AND message_sequence_number = @sequence;
