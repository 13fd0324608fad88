{# Retires the pooled dialog @handle in one transaction, and sets @outcome and @resent. `routes` runs it for idle
   dialogs. `reroute` runs it with `resends`, and also sets @encrypts. `restored` runs it with `is_restored`. #}
DECLARE @outcome nvarchar(10) = 'over', @resent bigint = 0, @lane int = NULL, @was_retired bit = NULL,
    @pending bigint = NULL, @lock int, @queue nvarchar(600) = NULL, @reply uniqueidentifier = NULL,
    @receive nvarchar(max);
SET XACT_ABORT OFF;
SET LOCK_TIMEOUT 2000;

BEGIN TRANSACTION;
SAVE TRANSACTION before_retiring;
BEGIN TRY
    -- Senders lock the pump, then the row of their dialog, and then its conversation group.
    IF OBJECT_ID(N'ssbroker_internal.dialogs', N'U') IS NOT NULL
        IF EXISTS (SELECT 1 FROM [ssbroker_internal].[dialogs] WITH (NOLOCK) WHERE conversation_handle = @handle)
        BEGIN
            EXEC @lock = sp_getapplock
                @Resource = N'ssbroker_internal.pump', @LockMode = 'Exclusive', @DbPrincipal = 'dbo';
            IF @lock < 0 THROW 51222, N'The pump is locked by another session.', 1;
            SELECT @lane = lane, @was_retired = is_retired
            FROM [ssbroker_internal].[dialogs] WITH (ROWLOCK, UPDLOCK, FORCESEEK)
            WHERE conversation_handle = @handle;
            SET @pending = (SELECT COUNT_BIG(*) FROM sys.transmission_queue WHERE conversation_handle = @handle);

            -- Messages without a key, in the lanes from -10 down, may overtake the pending ones.
            IF @pending = 0 OR @lane <= -10
                UPDATE d
                SET is_retired = 1
                FROM [ssbroker_internal].[dialogs] AS d WITH (ROWLOCK, FORCESEEK)
                WHERE conversation_handle = @handle;
        END;

    -- A retired dialog of the pump stays open, so that replies still arrive.
    IF @pending = 0{% if resends %} AND @was_retired = 0{% endif %} SET @outcome = 'retired';
{% if not resends %}
    ELSE IF @pending > 0 SET @outcome = 'busy';
{% endif %}
    ELSE
    BEGIN
        SELECT @queue = QUOTENAME(SCHEMA_NAME(q.schema_id)) + N'.' + QUOTENAME(q.name)
        FROM sys.conversation_endpoints AS e WITH (NOLOCK)
        JOIN sys.services AS s ON s.service_id = e.service_id
        JOIN sys.service_queues AS q ON q.object_id = s.service_queue_id
        WHERE e.conversation_handle = @handle AND q.is_receive_enabled = 1;
        SET @receive = N'RECEIVE TOP (1) @reply = conversation_handle
            FROM ' + @queue + N'
            WHERE conversation_handle = @handle;';

        -- The timer locks the conversation group. That lock outlives the rollback, which returns the reply to its
        -- queue.
        SAVE TRANSACTION before_check;
        BEGIN CONVERSATION TIMER (@handle) TIMEOUT = 1;
{% if is_restored is defined %}
        -- The target comes first, so that the RECEIVE finds a reply which it has just committed.
{% filter indent(8, true)|word %}
{% include "awaited-replies" %}
{% endfilter %}

{% endif %}
        IF @queue IS NOT NULL
            EXEC sp_executesql @receive, N'@handle uniqueidentifier, @reply uniqueidentifier OUTPUT',
                @handle, @reply OUTPUT;
        ROLLBACK TRANSACTION before_check;

        SELECT @outcome = CASE
            WHEN @queue IS NULL THEN 'disabled'
            WHEN @reply IS NOT NULL THEN 'unread'
{% if is_restored is defined %}
            WHEN @awaited IS NOT NULL THEN @awaited
{% elif not resends %}
            -- Its target replies, and has not replied to every message yet.
            WHEN receive_sequence BETWEEN 1 AND send_sequence - 1 THEN 'busy'
{% endif %}
{% if not resends %}
            WHEN EXISTS (SELECT 1 FROM sys.transmission_queue WHERE conversation_handle = @handle) THEN 'busy'
{% endif %}
            ELSE 'retired'
            END
        FROM sys.conversation_endpoints WITH (NOLOCK)
        WHERE conversation_handle = @handle AND state IN ('SO', 'CO');

        IF @outcome = 'retired'
        BEGIN
{% if resends %}
            DECLARE @messages TABLE (
                position bigint NOT NULL PRIMARY KEY,
                type nvarchar(256) NOT NULL,
                body varbinary(max) NULL
            );
            DECLARE @successor uniqueidentifier, @position bigint = -1, @type nvarchar(256), @body varbinary(max);
            INSERT INTO @messages
            SELECT message_sequence_number, message_type_name, message_body
            FROM sys.transmission_queue
            WHERE conversation_handle = @handle AND is_conversation_error = 0 AND is_end_of_dialog = 0;

            IF EXISTS (SELECT 1 FROM @messages)
            BEGIN
                -- The successor has the same group, by which senders find it, and the same owner, who may end it.
                DECLARE @group uniqueidentifier, @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256),
                    @owner sysname;
                SELECT @group = e.conversation_group_id, @from = s.name, @to = e.far_service, @contract = c.name,
                    @owner = CASE
                        WHEN @lane IS NULL AND e.principal_id NOT IN (1, USER_ID()) THEN USER_NAME(e.principal_id)
                        END
                FROM sys.conversation_endpoints AS e WITH (NOLOCK)
                JOIN sys.services AS s ON s.service_id = e.service_id
                JOIN sys.service_contracts AS c ON c.service_contract_id = e.service_contract_id
                WHERE e.conversation_handle = @handle;

                DECLARE @begin nvarchar(max) = CONCAT(
                    CASE WHEN @owner IS NOT NULL THEN N'EXECUTE AS USER = @owner; ' END,
                    N'BEGIN DIALOG @successor FROM SERVICE @from TO SERVICE @to ON CONTRACT @contract ',
                    N'WITH RELATED_CONVERSATION_GROUP = @group, ENCRYPTION = ',
                    CASE WHEN @encrypts = 1 THEN N'ON;' ELSE N'OFF;' END);
                EXEC sp_executesql @begin,
                    N'@owner sysname, @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256),
                        @group uniqueidentifier, @successor uniqueidentifier OUTPUT',
                    @owner, @from, @to, @contract, @group, @successor OUTPUT;

                WHILE 1 = 1
                BEGIN
                    SELECT TOP (1) @position = position, @type = type, @body = body
                    FROM @messages
                    WHERE position > @position
                    ORDER BY position;
                    IF @@ROWCOUNT = 0 BREAK;
                    IF @body IS NULL SEND ON CONVERSATION @successor MESSAGE TYPE @type;
                    ELSE SEND ON CONVERSATION @successor MESSAGE TYPE @type (@body);
                    SET @resent += 1;
                END;

                -- The new row comes first, because the pump reads without locks and must not find the lane empty.
                IF @lane IS NOT NULL
                    INSERT INTO [ssbroker_internal].[dialogs] WITH (ROWLOCK) (
                        route, lane, conversation_handle, conversation_id, from_service_name, to_service_name,
                        contract_name, is_retired, sent, used)
                    SELECT d.route, d.lane, @successor, e.conversation_id, @from, @to, @contract, @was_retired, 0,
                        SYSUTCDATETIME()
                    FROM [ssbroker_internal].[dialogs] AS d WITH (ROWLOCK, FORCESEEK)
                    CROSS JOIN sys.conversation_endpoints AS e WITH (NOLOCK)
                    WHERE d.conversation_handle = @handle AND e.conversation_handle = @successor;
            END;

            IF @lane IS NOT NULL
                DELETE d
                FROM [ssbroker_internal].[dialogs] AS d WITH (ROWLOCK, FORCESEEK)
                WHERE conversation_handle = @handle;
{% endif %}
            IF OBJECT_ID(N'ssbroker_internal.announce_end', N'P') IS NOT NULL
                EXEC [ssbroker_internal].[announce_end] @handle;
{% if is_restored is defined %}
            -- A target in this database went back in time too. It gets the end after its unread messages.
            IF @target IS NOT NULL END CONVERSATION @handle;
            -- Any other target would ignore the end as a duplicate.
            ELSE END CONVERSATION @handle WITH CLEANUP;
{% else %}
            -- A plain END would wait in the transmission queue for a broker that is gone.
            END CONVERSATION @handle WITH CLEANUP;
{% endif %}
        END;
    END;
    COMMIT;
END TRY
BEGIN CATCH
    -- Five full rollbacks of a RECEIVE would disable the application's queue.
    BEGIN TRY
        IF XACT_STATE() = 1
        BEGIN
            ROLLBACK TRANSACTION before_retiring;
            COMMIT;
        END
        ELSE IF XACT_STATE() = -1 ROLLBACK;
    END TRY
    BEGIN CATCH
        -- The savepoint is gone, so nothing may be committed.
        IF @@TRANCOUNT > 0 ROLLBACK;
    END CATCH;

    -- The first errors are about locks, and the others say that the dialog has just ended or failed.
    IF ERROR_NUMBER() NOT IN (1205, 1222, 51222, 8410, 8426, 8429) THROW;
    SELECT @resent = 0, @outcome = CASE WHEN ERROR_NUMBER() IN (1205, 1222, 51222) THEN 'locked' ELSE 'over' END;
END CATCH;
SET LOCK_TIMEOUT -1;
