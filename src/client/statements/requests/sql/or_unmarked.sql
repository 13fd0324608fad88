-- Fragment of adoptable_conversations.sql: the service began the conversation in a group that ssbroker has not marked.
--
-- $(mark): the text that the id of every marked group starts with.
OR (
    CONVERT(char(36), q.conversation_group_id) NOT LIKE '$(mark)%'
    AND EXISTS (
        SELECT 1 FROM sys.conversation_endpoints AS e WITH (NOLOCK)
        WHERE e.conversation_handle = q.conversation_handle AND e.is_initiator = 1
    )
)
