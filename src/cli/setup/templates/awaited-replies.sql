{# For `restored`, within `retire`: sets @awaited to the reason why a reply can still come on @handle, or to NULL.
   It needs @target_replies and @remote_has_finished, and follows a savepoint to which the caller returns. #}
DECLARE @awaited nvarchar(10) = NULL, @target uniqueidentifier = NULL, @target_state char(2) = NULL,
    @target_queue nvarchar(600) = NULL, @has_work bit = 0, @find_work nvarchar(max);
SELECT @target = t.conversation_handle,
    @target_state = t.state,
    @target_queue = QUOTENAME(OBJECT_SCHEMA_NAME(s.service_queue_id)) + N'.'
        + QUOTENAME(OBJECT_NAME(s.service_queue_id)),
    @has_work = IIF(t.dialog_timer > GETUTCDATE(), 1, 0)
FROM sys.conversation_endpoints AS i WITH (NOLOCK)
JOIN sys.conversation_endpoints AS t WITH (NOLOCK) ON t.conversation_id = i.conversation_id AND t.is_initiator = 0
JOIN sys.services AS s ON s.service_id = t.service_id
WHERE i.conversation_handle = @handle;

IF @target_replies = 1 AND @target_state = 'CO'
BEGIN
    -- This waits for a handler that has one of the messages.
    BEGIN CONVERSATION TIMER (@target) TIMEOUT = 1;
    SET @find_work = N'SELECT TOP (1) @has_work = 1
        FROM ' + @target_queue + N' WITH (NOLOCK)
        WHERE conversation_handle = @target AND status NOT IN (0, 3);';
    EXEC sp_executesql @find_work, N'@target uniqueidentifier, @has_work bit OUTPUT', @target, @has_work OUTPUT;
{% for table in ["retries", "work_items"] %}
    IF OBJECT_ID({{ ("ssbroker." ~ table)|text }}, N'U') IS NOT NULL
        SELECT TOP (1) @has_work = 1
        FROM [ssbroker].{{ table|name }} WITH (READCOMMITTEDLOCK)
        WHERE conversation_handle = @target;
{% endfor %}
    IF EXISTS (SELECT 1 FROM sys.transmission_queue WHERE conversation_handle = @target) SET @has_work = 1;

    IF @has_work = 1
        SET @awaited = 'busy';
    ELSE IF OBJECT_ID(N'ssbroker.dead_letters', N'U') IS NOT NULL
        SELECT TOP (1) @awaited = IIF(cause = N'requeued', 'busy', 'dead')
        FROM [ssbroker].[dead_letters] WITH (READCOMMITTEDLOCK)
        WHERE conversation_handle = @target;
END;

-- Of a target in another database, only the number of its replies is known.
IF @target IS NULL AND @remote_has_finished = 0
    SELECT @awaited = 'remote'
    FROM sys.conversation_endpoints AS e WITH (NOLOCK)
    JOIN sys.databases AS d ON d.database_id = DB_ID()
    WHERE e.conversation_handle = @handle
        AND e.receive_sequence BETWEEN 1 AND e.send_sequence - 1
        AND TRY_CAST(e.far_broker_instance AS uniqueidentifier) <> d.service_broker_guid;
