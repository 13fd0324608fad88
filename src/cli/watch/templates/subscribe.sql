-- Gives a subscriber its own queue with the events of a watch. Run it as a member of db_owner.
-- It takes effect completely or not at all.
{{ begin_settings() }}
DECLARE @watch nvarchar(100) = {{ name|text }}, @queue nvarchar(100) = {{ subscriber.queue_name|text }};
BEGIN TRY
    -- Running it again must not pause the pump.
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[subscribers] WHERE queue_name = @queue AND watch_name = @watch)
        AND EXISTS (SELECT 1 FROM sys.services WHERE name = {{ names.service|text }})
    BEGIN
{{ end_settings()|trim|indent(8, true)|word }}
        RETURN;
    END;
    BEGIN TRANSACTION;
    IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[watches] WITH (UPDLOCK) WHERE name = @watch)
        THROW 50000, N'The watch does not exist.', 1;
    IF EXISTS (SELECT 1 FROM [ssbroker_internal].[watches] WITH (HOLDLOCK) WHERE name = @queue)
        OR EXISTS (SELECT 1 FROM [ssbroker_internal].[subscribers] WHERE queue_name = @queue AND watch_name <> @watch)
        THROW 50000, N'Another watch uses the queue of this subscriber. Choose another name for the subscriber.', 1;
    -- A subscriber that has lost its service or its row has missed events, like one that was removed.
    DECLARE @queues TABLE (name nvarchar(100) NOT NULL);
    INSERT INTO @queues SELECT @queue WHERE OBJECT_ID({{ names.queue|text }}, N'SQ') IS NOT NULL
        OR EXISTS (SELECT 1 FROM [ssbroker_internal].[subscribers] WHERE queue_name = @queue);
    EXEC [ssbroker_internal].[create_queue] @queue;
    -- The pump is not copying events meanwhile.
    EXEC [ssbroker_internal].[lock_pump] 'Exclusive';
{{ remember_queues()|trim|indent(4, true)|word }}
    IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[subscribers] WHERE queue_name = @queue)
        INSERT INTO [ssbroker_internal].[subscribers] (queue_name, watch_name, name, watch_route, route)
        VALUES (@queue, @watch, {{ subscriber.name|text }},
            [ssbroker_internal].[route_of](N'//ssbroker/pump', N'//ssbroker/watch/' + @watch, N'DEFAULT', NULL),
            [ssbroker_internal].[route_of](N'//ssbroker/pump', {{ names.service|text }}, N'DEFAULT', NULL));
    COMMIT;
END TRY
BEGIN CATCH
    IF XACT_STATE() <> 0 ROLLBACK;
    THROW;
END CATCH;
{{ end_settings() }}
GO
