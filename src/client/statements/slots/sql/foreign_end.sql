-- Examines shared dialogs to one destination, which other code seems to have ended. If @learns is 1, the pump's rule
-- learns from them. Returns a row for each: dialog; target; may_have_lost, which is NULL if the end does not count; and
-- is_learned. A last row has rule_kind.
--
-- The pump's procedure decides may_have_lost if @learns is 1 and this login may call it. Otherwise this request judges
-- by what it can see: by the reader of our queue if our side is gone, or else by the number of delivered messages.
--
-- @handles: 16 bytes for each dialog.
-- @from, @to: their services, in case an endpoint has vanished, or NULL.
-- $(pool_mark): the text that the group ids of pools start with.
SET NOCOUNT ON;
-- read_owner.sql
$(read_owner)
DECLARE @at int = 1, @handle uniqueidentifier, @state char(2), @sent bigint, @pending bigint,
    @conversation uniqueidentifier, @group nchar(36), @may_have_lost bit, @is_learned bit = 0,
    @slots nvarchar(40) = N'$(pool_mark)____-____-' + @owner + N'%';

WHILE @at < DATALENGTH(@handles)
BEGIN
    SET @handle = CAST(SUBSTRING(@handles, @at, 16) AS uniqueidentifier);
    SELECT @state = 'CD', @sent = NULL, @pending = NULL, @conversation = NULL, @group = NULL, @may_have_lost = NULL;
    SELECT @state = state, @sent = send_sequence, @conversation = conversation_id, @to = far_service,
        @group = conversation_group_id
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE conversation_handle = @handle;

    IF @learns = 1 AND HAS_PERMS_BY_NAME(N'ssbroker_internal.learn_from_pool', N'OBJECT', N'EXECUTE') = 1
    BEGIN
        SET @is_learned = 1;
        -- This makes a lock timeout end the request. Otherwise each further dialog would wait for the same lock.
        BEGIN TRY
            EXEC [ssbroker_internal].[learn_from_pool] @handle, @from, @to, @may_have_lost OUTPUT;
        END TRY
        BEGIN CATCH
            THROW;
        END CATCH;

        -- The sender now stops using its other dialogs, and would never notice their end.
        IF @may_have_lost = 0
            SELECT @may_have_lost = COUNT(*)
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE far_service = @to
                AND state IN ('CO', 'DI')
                AND send_sequence > 1
                AND conversation_handle <> @handle
                AND CONVERT(nchar(36), conversation_group_id) LIKE @slots COLLATE Latin1_General_BIN2;
    END
    -- Our side is gone. Another replica may have ended it, so that counts only if a procedure reads our queue.
    ELSE IF @state IN ('CD', 'DO')
        SELECT @may_have_lost = 1
        FROM sys.services AS s WITH (NOLOCK)
        JOIN sys.service_queues AS q WITH (NOLOCK) ON q.object_id = s.service_queue_id
        WHERE s.name = @from AND q.activation_procedure IS NOT NULL;
    -- A dialog that is still open on our side seems ended because its target is missing, which only db_owner can know.
    -- The target's side is in error if the broker has rejected a body.
    ELSE IF (@from IS NOT NULL OR @group LIKE @slots COLLATE Latin1_General_BIN2)
        AND (@state <> 'CO' OR IS_MEMBER(N'db_owner') = 1)
        AND NOT EXISTS (
            SELECT 1
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE conversation_id = @conversation AND is_initiator = 0 AND state = 'ER'
        )
    BEGIN
        -- guard/sql/count_pending.sql
        $(count_pending)
        SET @may_have_lost = CASE WHEN @sent - ISNULL(@pending, 0) > 1 THEN 1 ELSE 0 END;
    END;

    SELECT @handle AS dialog, @to AS target, @may_have_lost AS may_have_lost, @is_learned AS is_learned;
    SET @at += 16;
END;

-- read_rule.sql
$(read_rule)
SELECT @rule_kind AS rule_kind;
