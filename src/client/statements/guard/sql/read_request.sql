-- Fragment: sets @keeps to 0 if a requester of this database has begun @conversation, and this login can see that.
--
-- $(is_for_requests): the condition that conversation_group_id has the mark of a requester.
SELECT @keeps = 0
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_id = @conversation
    AND is_initiator = 1
    AND $(is_for_requests);
