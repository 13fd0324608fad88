-- Receives up to $most messages, from as many conversation groups as that takes.
BEGIN TRANSACTION;
DECLARE @messages TABLE (handle uniqueidentifier, message_type nvarchar(256), body varbinary(max));
DECLARE @left int = $most, @got int = 1;
WHILE @left > 0 AND @got > 0
BEGIN
    RECEIVE TOP (@left) conversation_handle, message_type_name, message_body
    FROM bt
    INTO @messages;
    SET @got = @@ROWCOUNT;
    SET @left -= @got;
END;
SELECT CAST(handle AS $handle_type), message_type, body
FROM @messages;
