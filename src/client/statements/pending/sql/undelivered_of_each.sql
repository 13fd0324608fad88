-- Returns a row for each of these dialogs, with its handle, the columns of delivery_status.sql, and not_arrived.
--
-- @handles: 16 bytes for each dialog.
-- @compares: 1 to set not_arrived where pending is NULL. It is what the initiator has sent, less what its target has received,
-- which does not need db_owner. It stays NULL if something was sent and this login sees no target in this database.
SET NOCOUNT ON;
DECLARE @found TABLE (
    handle uniqueidentifier NOT NULL,
    state nvarchar(2) NULL,
    transmission_status nvarchar(4000) NULL,
    pending bigint NULL,
    not_arrived bigint NULL
);
DECLARE @at int = 1, @handle uniqueidentifier, @pending bigint, @state nvarchar(2), @reason nvarchar(4000),
    @id uniqueidentifier, @sent bigint, @received bigint;

WHILE @at < DATALENGTH(@handles)
BEGIN
    SET @handle = CAST(SUBSTRING(@handles, @at, 16) AS uniqueidentifier);
    SELECT @pending = NULL, @state = NULL, @reason = NULL, @id = NULL, @sent = NULL, @received = NULL;
    -- guard/sql/count_pending.sql
    $(count_pending)

    -- The state comes second, because an end would also have emptied the transmission queue.
    SELECT @state = state, @id = conversation_id, @sent = send_sequence
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle;
    IF @pending IS NULL OR @pending > 0
        SET @reason = GET_TRANSMISSION_STATUS(@handle);
    IF @pending IS NULL AND @compares = 1
        SELECT @received = receive_sequence
        FROM sys.conversation_endpoints WITH (NOLOCK)
        WHERE conversation_id = @id AND is_initiator = 0;

    INSERT INTO @found VALUES (@handle, @state, @reason, @pending, CASE WHEN @sent = 0 THEN @sent ELSE @sent - @received END);
    SET @at += 16;
END;

SELECT handle, state, transmission_status, pending, not_arrived,
    HAS_PERMS_BY_NAME(QUOTENAME(DB_NAME()), N'DATABASE', N'VIEW DEFINITION') AS sees_all
FROM @found;
