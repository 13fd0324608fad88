-- Commits the previous message, and receives the next.
IF @@TRANCOUNT > 0
    COMMIT;
BEGIN TRANSACTION;
WAITFOR (
    RECEIVE TOP (1) CAST(conversation_handle AS char(36)), message_type_name, message_body
    FROM bt
), TIMEOUT 100;
