-- Begins the dialog of a sending connection, and returns its handle.
DECLARE @handle uniqueidentifier;
BEGIN DIALOG @handle FROM SERVICE [//b/i] TO SERVICE '//b/t' WITH ENCRYPTION = OFF;
SELECT CAST(@handle AS char(36));
