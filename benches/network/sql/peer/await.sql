-- Waits for the reply on one dialog.
WAITFOR (
    RECEIVE TOP (1) CAST(conversation_handle AS char(36)), message_type_name, message_body
    FROM bi
    WHERE conversation_handle = '$handle'
);
