-- Receives messages of one conversation group.
BEGIN TRANSACTION;
RECEIVE TOP (100) CAST(conversation_handle AS char(36)), message_type_name, message_body
FROM bt;
