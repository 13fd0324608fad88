-- Up to @limit matching messages that are on their way to @queue, each with the first @bytes of its body.
-- The procedure only decides what the caller may see, so that bodies are matched in the same way everywhere.
SET NOCOUNT ON;
DECLARE @incoming TABLE (
    place int NOT NULL,
    id bigint NULL,
    name nvarchar(200) NULL,
    service nvarchar(256) NOT NULL,
    message_type_name nvarchar(256) NULL,
    due datetime2(3) NULL,
    message_body varbinary(max) NULL,
    cancel_key binary(65) NULL
);
INSERT INTO @incoming EXEC [ssbroker].[incoming_jobs] @queue;
SELECT TOP (@limit) place, id, name, @queue AS queue, service, message_type_name AS message_type, due, cancel_key,
    CASE WHEN name IS NOT NULL AND cancel_key IS NULL THEN N'recurring' END AS state,
    CAST(DATALENGTH(message_body) AS bigint) AS stored_bytes, SUBSTRING(message_body, 1, @bytes) AS body
FROM @incoming
WHERE $(is_user_message) AND $(matches)
ORDER BY place, due, id;
