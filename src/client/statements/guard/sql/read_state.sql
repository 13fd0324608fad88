-- Fragment of end_guarded.sql: reads @state and sets @stays_active. It runs before the queue is checked, because
-- nothing arrives any more in the states DI and ER.
DECLARE @service int;
SELECT @state = state, @service = service_id
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE conversation_handle = @handle;

-- A conversation of another queue counts as active, because RECEIVE would not show its unread messages.
IF EXISTS (
    SELECT 1 FROM sys.services WITH (NOLOCK) WHERE service_id = @service AND service_queue_id <> OBJECT_ID(@queue)
)
    SET @state = 'CO';
IF @state NOT IN ('DI', 'ER')
    SET @stays_active = 1;
