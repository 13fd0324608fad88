{% from "removing" import all_or_nothing, for_each, print_errors %}
{% from "shared" import append_rows, fail, in_database %}
{% macro texts(values) %}
{% for value in values %}{{ value|text }}{% if not loop.last %}, {% endif %}{% endfor %}
{% endmacro %}
{# The event notifications with which an activator serves a queue. `init` gives an HTTP application
   only NAME_disabled. #}
{% macro activators_of(queue_id) %}
        SELECT MIN(n.name)
        FROM sys.event_notifications AS n
        JOIN sys.events AS e ON e.object_id = n.object_id
        WHERE n.parent_id = {{ queue_id|word }}
            AND (e.type_desc = N'QUEUE_ACTIVATION' OR n.name LIKE N'%[_]disabled')
{%- endmacro %}
{# Adds the queue @queue_id and its service to what the script drops. #}
{% macro take(service, is_counted) %}
        INSERT INTO @queues (id, is_own, is_counted) VALUES (@queue_id, 1, {{ is_counted }});
        INSERT INTO @services
        SELECT service_id, name
        FROM sys.services
        WHERE name = {{ service|text }} AND service_queue_id = @queue_id;
{% endmacro %}
{% macro is_dropped(column) -%}
{{ column|word }} COLLATE Latin1_General_BIN2 IN (SELECT name FROM @services)
{%- endmacro %}
{% macro where(condition, operator, other) -%}
WHERE {{ condition|word }}
{%- if other %}

            {{ operator|word }} {{ other|word }}
{%- endif %}
{%- endmacro %}
{% macro count_rows(table, condition, operator=none, other=none) %}
    IF OBJECT_ID({{ table|text }}, N'U') IS NOT NULL
        INSERT INTO @remaining
        SELECT {{ table|text }}, N'rows', COUNT_BIG(*)
        FROM {{ table|word }} WITH (NOLOCK)
        {{ where(condition, operator, other) }};
{% endmacro %}
{% macro delete_messages(table, condition, operator=none, other=none) %}
    IF @delete_messages = 1 AND OBJECT_ID({{ table|text }}, N'U') IS NOT NULL
        DELETE FROM {{ table|word }} WITH (ROWLOCK)
        {{ where(condition, operator, other) }};
{% endmacro %}
{% macro delete_records(table, condition, operator=none, other=none) %}
    IF OBJECT_ID({{ table|text }}, N'U') IS NOT NULL
        DELETE FROM {{ table|word }} WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
        {{ where(condition, operator, other) }};
{% endmacro %}
{% set outgoing_tables = [
    "ssbroker_internal.outgoing", "ssbroker_internal.scheduled", "ssbroker_internal.schedules",
    "ssbroker.delayed_messages", "ssbroker.unsent",
] %}
{% set received_tables = ["ssbroker.dead_letters", "ssbroker.retries", "ssbroker.work_items"] %}
{% set of_dialog = "conversation_handle IN (SELECT handle FROM @dialogs)" %}
-- Removes the application {{ name|name }}. Run it as a member of db_owner, when its senders and handlers have stopped.
-- It is one batch and one transaction, so it changes everything or nothing. Running it again does nothing.
--
{% if owns_queue %}
-- It drops the services {{ service|name }} and {{ client|name }}, with their queues, dialogs and job history.
{% else %}
-- It drops the application's event notifications. The queue stays, with its services and its messages.
{% endif %}
{% if notification_queue %}
-- No application is left in activator.toml, so it also drops the service {{ notifications|name }} and its queue.
{% endif %}
-- It stops if a message, reply, job, schedule or dead letter of the application remains.
-- What other applications use stays, and so do ssbroker's own objects, the logins and their users.
{{ in_database(database) }}
{% if database %}
-- SSMS and sqlcmd go on after a USE that has failed.
IF ISNULL(DB_ID({{ database|text }}), 0) <> DB_ID()
    {{ fail("This script is for the database " ~ database ~ ".") }}
{% else %}
IF {{ in_system_database|word }}
    THROW 50000, N'This is a system database. Name your database in the connection: Database=NAME, or -d NAME.', 1;
{% endif %}
IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0 THROW 50000, N'Run this script as a member of db_owner.', 1;
SET NOCOUNT ON;
{% call all_or_nothing() %}
    DECLARE @outcome int, @queue_id int, @queue nvarchar(600), @is_own bit, @other nvarchar(256), @state char(2),
        @is_internal bit, @removed nvarchar(max) = N'', @kept nvarchar(max) = N'';
    EXEC @outcome = sp_getapplock @Resource = N'ssbroker.setup', @LockMode = 'Exclusive';
    IF @outcome < 0 THROW 50000, N'An installation is running. Run this script again when it has finished.', 1;
    EXEC @outcome = sp_getapplock @Resource = N'ssbroker_internal.pump', @LockMode = 'Exclusive', @DbPrincipal = 'dbo';
    IF @outcome < 0 THROW 50000, N'The pump is busy. Stop the senders, and run this script again.', 1;

    -- 1. The event notifications, and what else belongs to the application alone.
    DECLARE @services TABLE (id int NOT NULL, name nvarchar(256) COLLATE Latin1_General_BIN2 NOT NULL);
    DECLARE @queues TABLE (
        id int NULL,
        is_own bit NOT NULL, -- Otherwise the application has only served it.
        is_counted bit NOT NULL,
        is_shared bit NULL, -- It is an own queue, but has a service that stays.
        name nvarchar(600) NULL,
        settings nvarchar(100) NULL
    );
{% for served in queues %}
    SET @queue_id = OBJECT_ID({{ served|queue|text }}, N'SQ');
{% if owns_queue %}
    -- A renamed queue has kept its service and its event notifications.
    IF @queue_id IS NULL
        SELECT @queue_id = s.service_queue_id
        FROM sys.services AS s
        JOIN sys.event_notifications AS n ON n.parent_id = s.service_queue_id
        WHERE s.name = {{ service|text }} AND n.name IN ({{ texts(titles) }});
{% endif %}
{% set notifications_query %}
SELECT name, QUOTENAME(OBJECT_SCHEMA_NAME(parent_id)) + N'.' + QUOTENAME(OBJECT_NAME(parent_id))
        FROM sys.event_notifications
        WHERE parent_id = @queue_id
            AND name IN ({{ texts(titles) }})
            AND service_name IN ({{ texts(notification_services) }})
{%- endset %}
{% call for_each("notifications", "@other, @queue", notifications_query) %}
        SET @statement = CONCAT(N'DROP EVENT NOTIFICATION ', QUOTENAME(@other), N' ON QUEUE ', @queue);
        EXEC (@statement);
        SET @removed += N', the event notification ' + @other;
{% endcall %}
    SET @other = (
{{ activators_of("@queue_id") }});
    IF @other IS NOT NULL
        SET @kept += CONCAT(N'Kept all of ', {{ served|queue|text }},
            N', because another application serves it with the event notification ', @other, N'.', NCHAR(10));
{% if owns_queue %}
    ELSE
    BEGIN
{{ take(service, 1) }}
    END;
{% else %}
    ELSE
        INSERT INTO @queues (id, is_own, is_counted) VALUES (@queue_id, 0, 1);
{% endif %}
{% endfor %}
{% if owns_queue %}
    IF @other IS NULL
    BEGIN
        SET @queue_id = OBJECT_ID({{ client_queue|queue|text }}, N'SQ');
        SET @other = N'has the event notification ' + (
{{ activators_of("@queue_id")|indent(4, true)|word }});
        SELECT TOP (1) @other = N'also sends to ' + e.far_service
        FROM sys.conversation_endpoints AS e WITH (NOLOCK)
        JOIN sys.services AS s ON s.service_id = e.service_id
        WHERE s.name = {{ client|text }}
            AND e.is_initiator = 1
            AND e.state IN ('SO', 'CO')
            AND e.far_service COLLATE Latin1_General_BIN2 NOT IN ({{ service|text }}, N'//ssbroker/pump');
        SELECT TOP (1) @other = N'can use the route ' + name
        FROM sys.routes
        WHERE remote_service_name = {{ service|text }} AND UPPER(address) <> N'LOCAL';
{% if reply_reader %}
        SET @other = {{ ("is read by the application " ~ reply_reader)|text }};
{% endif %}

        IF @other IS NOT NULL AND @queue_id IS NOT NULL
            SET @kept += CONCAT(N'Kept ', {{ client|text }}, N' and its queue, because it ', @other, N'.', NCHAR(10));
        ELSE
        BEGIN
{{ take(client, 1)|indent(4, true)|word }}
        END;
    END;
{% endif %}
{% if notification_queue %}
    -- Its queue holds only events, unless the service has a dialog of another contract.
    SET @queue_id = OBJECT_ID({{ notification_queue|queue|text }}, N'SQ');
    IF EXISTS (SELECT 1 FROM sys.event_notifications WHERE service_name = {{ notifications|text }})
        OR EXISTS (
            SELECT 1
            FROM sys.conversation_endpoints AS e WITH (NOLOCK)
            JOIN sys.services AS s ON s.service_id = e.service_id
            JOIN sys.service_contracts AS c ON c.service_contract_id = e.service_contract_id
            WHERE s.name = {{ notifications|text }}
                AND c.name <> N'http://schemas.microsoft.com/SQL/Notifications/PostEventNotification')
        SET @kept += CONCAT(N'Kept ', {{ notifications|text }}, N', because it is still in use.', NCHAR(10));
    ELSE
    BEGIN
{{ take(notifications, 0) }}
    END;
{% endif %}
    DELETE FROM @queues
    WHERE id IS NULL;
    UPDATE t
    SET name = QUOTENAME(SCHEMA_NAME(q.schema_id)) + N'.' + QUOTENAME(q.name),
        settings = CONCAT(IIF(q.is_receive_enabled = 1, N'ON', N'OFF'), N', POISON_MESSAGE_HANDLING (STATUS = ',
            IIF(q.is_poison_message_handling_enabled = 1, N'ON', N'OFF'), N')'),
        is_shared = IIF(t.is_own = 1 AND EXISTS (
            SELECT 1
            FROM sys.services AS s
            WHERE s.service_queue_id = t.id AND s.service_id NOT IN (SELECT id FROM @services)), 1, 0)
    FROM @queues AS t
    JOIN sys.service_queues AS q ON q.object_id = t.id;

    -- 2. No message may arrive after the count. A disabled queue takes none, and its services wait to send.
{% call for_each("own_queues", "@queue", "SELECT name FROM @queues WHERE is_own = 1") %}
        EXEC (N'ALTER QUEUE ' + @queue + N' WITH STATUS = OFF;');
{% endcall %}
    DECLARE @dialogs TABLE (handle uniqueidentifier NOT NULL PRIMARY KEY, is_internal bit NOT NULL);
    INSERT INTO @dialogs
    SELECT DISTINCT conversation_handle,
        IIF({{ is_dropped("far_service") }}, 1, 0)
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE service_id IN (SELECT id FROM @services);
    -- This waits for each transaction that has already sent. Unlike a scan, it does not wait for other applications.
{% call for_each("open_sends", "@handle", "SELECT handle FROM @dialogs") %}
        SELECT @state = state
        FROM sys.conversation_endpoints WITH (READCOMMITTEDLOCK)
        WHERE conversation_handle = @handle;
{% endcall %}

    -- 3. The messages, as `ssbroker drain --queue` counts them.
    DECLARE @count_work nvarchar(max) = {{ count_work|text }};
    DECLARE @work TABLE (place nvarchar(20) NOT NULL, count bigint NOT NULL, is_awaited bit NOT NULL);
    DECLARE @remaining TABLE (source nvarchar(600) NOT NULL, place nvarchar(20) NOT NULL, count bigint NOT NULL);
{% call for_each("counted", "@queue_id, @queue, @is_own",
    "SELECT id, name, is_own FROM @queues WHERE is_counted = 1") %}
        DELETE FROM @work;
        INSERT INTO @work EXEC sp_executesql @count_work, N'@queue int', @queue = @queue_id;
        -- A queue that was only served keeps its messages, but no handler would take those in ssbroker's tables.
        INSERT INTO @remaining
        SELECT @queue, place, count
        FROM @work
        WHERE @is_own = 1 AND place <> N'broker errors'
            OR place IN (N'requeued', N'due retries', N'later retries', N'jobs', N'later jobs', N'dead letters');
{% endcall %}
{% if owns_queue %}
    -- Also what the services send to others, what is stored under an earlier name of a queue, and the stored replies.
{% for table in outgoing_tables %}
{{ count_rows(table, is_dropped("from_service_name"), "AND NOT", is_dropped("to_service_name")) }}
{% endfor %}
{% for table in received_tables %}
{{ count_rows(table, is_dropped("service_name"), "AND", "queue_name NOT IN (SELECT name FROM @queues)") }}
{% endfor %}
{{ count_rows("ssbroker.waiter_messages", of_dialog) }}
{% endif %}
    DECLARE @places nvarchar(max) = N'';
{% filter indent(4, true)|word %}
{% call append_rows("places") %}
    SELECT CONCAT(N', ', source, N' (', place, N': ', count, N')')
    FROM @remaining
    WHERE count > 0;
{% endcall %}
{% endfilter %}

    -- THROW reads a percent sign as a format specification.
    DECLARE @problem nvarchar(2048) = CONCAT(N'Nothing was changed, because the application still has messages: ',
        REPLACE(LEFT(STUFF(@places, 1, 2, N''), 1500), N'%', N'%%'),
        N'. Handle them first, or set @delete_messages = 1 in this script.');
    IF @places <> N'' AND @delete_messages = 0 THROW 50000, @problem, 1;

    -- 4. The rows in ssbroker's tables. Without consent, a message that has been stored since the count stays.
{% for table in received_tables %}
{{ delete_messages(table, "queue_name IN (SELECT name FROM @queues WHERE is_shared = 0)",
    "OR", is_dropped("service_name")) }}
{% endfor %}
{% if owns_queue %}
{% for table in outgoing_tables %}
{{ delete_messages(table, is_dropped("from_service_name"), "OR", is_dropped("to_service_name")) }}
{% endfor %}
{{ delete_messages("ssbroker_internal.held_lanes", is_dropped("to_service_name")) }}
{{ delete_messages("ssbroker.waiter_messages", of_dialog) }}
{% for table in ["job_queues", "finished_jobs", "dead_jobs", "handled_messages"] %}
{{ delete_records("ssbroker." ~ table, "queue_name IN (SELECT name FROM @queues WHERE is_own = 1 AND is_shared = 0)") }}
{% endfor %}
{% for table in [
    "ssbroker.attempts", "ssbroker.waiters", "ssbroker_internal.dialogs", "ssbroker_internal.separate_dialogs",
    "ssbroker_internal.slot_dialogs", "ssbroker_internal.unread_errors", "ssbroker_internal.rejections",
] %}
{{ delete_records(table, of_dialog) }}
{% endfor %}
{{ delete_records("ssbroker_internal.foreign_ends", is_dropped("to_service_name")) }}
{{ delete_records("ssbroker_internal.targets", is_dropped("service_name"),
    "AND", "setting NOT IN ('shared', 'separate')") }}
{% endif %}

    -- 5. The dialogs. DROP SERVICE would send each peer an Error message, which overtakes its unread messages.
    DECLARE @errors TABLE (
        conversation_handle uniqueidentifier NOT NULL,
        status tinyint NOT NULL,
        message_type_name nvarchar(256) NOT NULL,
        message_body varbinary(max) NULL
    );
{% call for_each("failed", "@queue", "SELECT name FROM @queues WHERE is_own = 1") %}
        SET @statement = N'SELECT conversation_handle, status, message_type_name, message_body
            FROM ' + @queue + N' WITH (NOLOCK)
            WHERE message_type_name = N''http://schemas.microsoft.com/SQL/ServiceBroker/Error'';';
        INSERT INTO @errors EXEC (@statement);
{% endcall %}
    DELETE FROM @errors
    WHERE NOT {{ of_dialog|word }};
{{ print_errors("@errors") }}
{% call for_each("dialogs", "@handle, @is_internal", "SELECT handle, is_internal FROM @dialogs") %}
        SET @state = (SELECT state FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle);
        IF @state IS NULL CONTINUE;
        -- With consent, the clean-up also deletes the pending messages.
        IF @is_internal = 1 OR @delete_messages = 1 AND EXISTS (
            SELECT 1
            FROM sys.transmission_queue WITH (NOLOCK)
            WHERE conversation_handle = @handle)
            END CONVERSATION @handle WITH CLEANUP;
        ELSE IF @state NOT IN ('CD', 'DO')
        BEGIN
            IF OBJECT_ID(N'ssbroker_internal.announce_end', N'P') IS NOT NULL
                EXEC [ssbroker_internal].[announce_end] @handle;
            END CONVERSATION @handle;
        END;
{% endcall %}

    -- 6. The services and the queues.
{% call for_each("services", "@other", "SELECT name FROM @services ORDER BY id") %}
        SET @statement = N'DROP SERVICE ' + QUOTENAME(@other);
        EXEC (@statement);
        SET @removed += N', the service ' + @other;
{% endcall %}
{% call for_each("dropped", "@queue", "SELECT name FROM @queues WHERE is_own = 1 AND is_shared = 0") %}
        EXEC (N'DROP QUEUE ' + @queue);
        SET @removed += N', the queue ' + @queue;
{% endcall %}
{% call for_each("shared", "@queue, @statement", "SELECT name, settings FROM @queues WHERE is_shared = 1") %}
        EXEC (N'ALTER QUEUE ' + @queue + N' WITH STATUS = ' + @statement);
        SET @kept += CONCAT(N'Kept ', @queue, N', because it has another service.', NCHAR(10));
{% endcall %}
    -- The next reader of a queue that stays may end its conversations, so senders no longer share them.
{% call for_each("served", "@queue", "SELECT name FROM @queues WHERE is_own = 0") %}
        IF OBJECT_ID(N'ssbroker_internal.forget_reader', N'P') IS NOT NULL
            EXEC [ssbroker_internal].[forget_reader] @queue;
        SET @kept += CONCAT(N'Kept ', @queue, N' and its messages, because init has not created it.', NCHAR(10));
{% endcall %}
{% if owns_queue %}
    IF EXISTS (
        SELECT 1
        FROM sys.database_principals AS p
        WHERE p.name = {{ client_owner|text }}
            AND p.type = 'S'
            AND p.authentication_type = 0
            AND NOT EXISTS (SELECT 1 FROM sys.services WHERE principal_id = p.principal_id)
            AND NOT EXISTS (SELECT 1 FROM sys.certificates WHERE principal_id = p.principal_id))
    BEGIN
        DROP USER {{ client_owner|name }};
        SET @removed += {{ (", the user " ~ client_owner)|text }};
    END;
{% endif %}
{% endcall %}
IF @removed <> N''
    PRINT CONCAT(N'Removed ', STUFF(@removed, 1, 2, N''), N'.');
ELSE
    PRINT {{ ("Nothing was removed, because no object belongs to the application " ~ name ~ " alone.")|text }};
IF @kept <> N''
    PRINT LEFT(@kept, LEN(@kept) - 1);
SET NOCOUNT OFF;
GO
