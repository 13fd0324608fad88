-- Removes a subscriber of a watch, and deletes its unread events. Run it as a member of db_owner.
-- It takes effect completely or not at all, and does nothing if there is no such subscriber.
IF OBJECT_ID(N'ssbroker_internal.subscribers') IS NULL RETURN;
-- Running it again must not pause the pump.
IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[subscribers]
    WHERE watch_name = {{ name|text }} AND queue_name = {{ subscriber.queue_name|text }}) RETURN;
{{ begin_settings() }}
DECLARE @queues TABLE (name nvarchar(100) NOT NULL);
BEGIN TRANSACTION;
EXEC [ssbroker_internal].[lock_pump] 'Exclusive';
DELETE FROM [ssbroker_internal].[subscribers] OUTPUT deleted.queue_name INTO @queues
WHERE watch_name = {{ name|text }} AND queue_name = {{ subscriber.queue_name|text }};
{{ drop_queues() }}
{{ drop_events_and_users() }}
{{ remember_queues() }}
COMMIT;
{{ end_settings() }}
GO
