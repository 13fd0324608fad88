-- Sends a request on a new dialog, and returns its handle.
DECLARE @handle uniqueidentifier;
BEGIN TRANSACTION;
BEGIN DIALOG @handle FROM SERVICE [//b/i] TO SERVICE '//b/t' WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @handle ($body);
COMMIT;
SELECT CAST(@handle AS char(36));
