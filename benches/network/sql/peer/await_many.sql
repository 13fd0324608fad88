-- Waits for the replies and EndDialog messages of one conversation group.
BEGIN TRANSACTION;
WAITFOR (
    RECEIVE CAST(conversation_handle AS $handle_type), message_type_name, message_body
    FROM bi
    WHERE conversation_group_id = '$group'
);
