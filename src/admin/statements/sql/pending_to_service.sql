-- Runs in the database of the other side. Returns a row for each of its conversations with the service @service, or only
-- for the one with the id @conversation: conversation_handle, conversation_id, is_initiator, and pending, which is NULL if
-- this login cannot know it.
SET NOCOUNT ON;
DECLARE @counts TABLE (
    conversation_handle uniqueidentifier NOT NULL,
    conversation_id uniqueidentifier NOT NULL,
    is_initiator bit NOT NULL,
    pending bigint NULL
);
DECLARE @handle uniqueidentifier, @id uniqueidentifier, @is_initiator bit, @pending bigint;
DECLARE far_sides CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
    SELECT conversation_handle, conversation_id, is_initiator
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE far_service = @service AND (@conversation IS NULL OR conversation_id = @conversation);

OPEN far_sides;
FETCH NEXT FROM far_sides INTO @handle, @id, @is_initiator;
WHILE @@FETCH_STATUS = 0
BEGIN
    -- guard/sql/count_pending.sql
    $(count_pending)
    INSERT INTO @counts VALUES (@handle, @id, @is_initiator, @pending);
    FETCH NEXT FROM far_sides INTO @handle, @id, @is_initiator;
END;
SELECT conversation_handle, conversation_id, is_initiator, pending FROM @counts;
