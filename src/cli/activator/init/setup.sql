{% from "shared" import fail, in_database, user, owner %}
-- The database objects for activator.toml. Run this script as a member of db_owner. It can be run again.
{{ in_database(database) }}
{% if wrong_database %}
IF {{ wrong_database|word }}
BEGIN
    RAISERROR(N'This script does not install into master or another system database. Name your database in the connection: Database=NAME, or -d NAME.', 16, 1);
    SET NOEXEC ON;
END;
GO
{% endif %}
{% if require_owner %}
{{ require_owner|sql }}
{% endif %}
{% if is_watch %}
IF OBJECT_ID({{ queue|queue|text }}, N'SQ') IS NULL
    THROW 50000, N'The watch does not exist, or has no queue of its own. Create it with `ssbroker watch add`, or see `ssbroker watch list`.', 1;
GO
{% endif %}
{% if is_added %}
IF NOT EXISTS (SELECT 1 FROM sys.services WHERE name = {{ notifications|text }})
    THROW 50000, N'The notification service of activator.toml is not in this database. Run its script first.', 1;
GO
{% endif %}
{% if enables_broker %}
-- Enabling Service Broker waits until no other session uses the database.
IF EXISTS (SELECT 1 FROM sys.databases WHERE database_id = DB_ID() AND is_broker_enabled = 0)
    ALTER DATABASE CURRENT SET ENABLE_BROKER;
{% else %}
IF EXISTS (SELECT 1 FROM sys.databases WHERE database_id = DB_ID() AND is_broker_enabled = 0)
    PRINT N'Service Broker is disabled, so no message arrives until you run the script of `ssbroker setup print enable`.';
{% endif %}
GO
-- (tables)
{% if not is_watch %}
-- The service that gets the messages.
IF OBJECT_ID({{ queue|queue|text }}, N'SQ') IS NULL
    CREATE QUEUE {{ queue|queue }};
GO
IF NOT EXISTS (SELECT 1 FROM sys.services WHERE name = {{ service|text }})
    CREATE SERVICE {{ service|name }} ON QUEUE {{ queue|queue }} ([DEFAULT]);
GO
-- The service that sends them and gets the replies, unless it is on another server.
IF EXISTS (SELECT 1 FROM sys.routes WHERE remote_service_name = {{ client|text }} AND UPPER(address) <> N'LOCAL')
    PRINT {{ ("A route leads to " ~ client ~ " on another server, so send from there.")|text }};
ELSE
BEGIN
    IF OBJECT_ID({{ client_queue|queue|text }}, N'SQ') IS NULL
        CREATE QUEUE {{ client_queue|queue }};
    IF NOT EXISTS (SELECT 1 FROM sys.services WHERE name = {{ client|text }})
{% if login %}
    -- A service of dbo could send to every service. So this one gets an owner who may send only to its target.
    BEGIN
        IF EXISTS (SELECT 1 FROM sys.database_principals WHERE name = {{ client_owner|text }} AND (type <> 'S' OR authentication_type <> 0))
            {{ fail("The name " ~ client_owner ~ " belongs to a role, or to a user who can log in. Rename it first.") }}
        IF USER_ID({{ client_owner|text }}) IS NULL CREATE USER {{ client_owner|name }} WITHOUT LOGIN;
        CREATE SERVICE {{ client|name }} AUTHORIZATION {{ client_owner|name }} ON QUEUE {{ client_queue|queue }};
    END;
    IF EXISTS (SELECT 1 FROM sys.services WHERE name = {{ client|text }} AND principal_id = USER_ID({{ client_owner|text }}))
        GRANT SEND ON SERVICE::{{ service|name }} TO {{ client_owner|name }};
{% else %}
        CREATE SERVICE {{ client|name }} ON QUEUE {{ client_queue|queue }};
{% endif %}
END;
GO
{% endif %}
{% if receives %}
-- The activator dead-letters poison messages itself, so the rollbacks of a crash need not disable the queue.
ALTER QUEUE {{ queue|queue }} WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
GO
{% endif %}
{% if receives and not is_watch %}
-- The activator keeps dialogs open, so senders can share them. A setting that the service already has stays. So does the rule for a
-- service that is separate or on another queue, because its present reader may end each conversation.
IF OBJECT_ID(N'ssbroker.set_target', N'P') IS NOT NULL
    IF NOT EXISTS (SELECT 1 FROM [ssbroker_internal].[targets] WHERE service_name = {{ service|text }} AND setting IN ('shared', 'separate'))
        AND [ssbroker_internal].[target_rule]({{ service|text }}) NOT LIKE 'separate%'
        AND EXISTS (SELECT 1 FROM sys.services WHERE name = {{ service|text }} AND service_queue_id = OBJECT_ID({{ queue|queue|text }}))
        EXEC [ssbroker].[set_target] {{ service|text }}, N'shared';
GO
{% endif %}
{% if runs_jobs %}
-- Finished jobs are kept for a day, unless the queue has run jobs before. `ssbroker jobs set` changes that.
IF NOT EXISTS (SELECT 1 FROM [ssbroker].[job_queues] WHERE OBJECT_ID(queue_name) = OBJECT_ID({{ queue|queue|text }}))
    EXEC [ssbroker].[set_jobs] @queue = {{ queue|queue|text }}, @keep_seconds = 86400;
GO
{% endif %}
{% if not is_added %}
-- The service on which the activator listens for events of the queue.
IF OBJECT_ID({{ notification_queue|queue|text }}, N'SQ') IS NULL
    CREATE QUEUE {{ notification_queue|queue }};
GO
IF NOT EXISTS (SELECT 1 FROM sys.services WHERE name = {{ notifications|text }})
    CREATE SERVICE {{ notifications|name }} ON QUEUE {{ notification_queue|queue }}
        ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
GO
{% endif %}
{% macro notify(title, event) %}
IF NOT EXISTS (SELECT 1 FROM sys.event_notifications
               WHERE name = {{ title|text }} AND parent_id = OBJECT_ID({{ queue|queue|text }}))
    CREATE EVENT NOTIFICATION {{ title|name }} ON QUEUE {{ queue|queue }}
        FOR {{ event|word }} TO SERVICE {{ notifications|text }}, N'current database';
GO
{% endmacro %}
{% if is_launched %}
{{ notify(name ~ "_activation", "QUEUE_ACTIVATION") }}
{% endif %}
{{ notify(name ~ "_disabled", "BROKER_QUEUE_DISABLED") }}
{% if login %}
-- The permissions of the activator's login.
{{ user(login, login) }}
GO
{% if not is_watch %}
-- Only the owner of a service may end its conversations. Those of a watch are ended by the pump.
{{ owner(service, login) }}
{% endif %}
GRANT RECEIVE, SELECT ON {{ queue|queue }} TO {{ login|name }};
{% if not is_added %}
GRANT RECEIVE ON {{ notification_queue|queue }} TO {{ login|name }};
{% endif %}
GRANT VIEW DEFINITION TO {{ login|name }};
GRANT VIEW DATABASE STATE TO {{ login|name }};
{% if receives %}
ALTER ROLE [ssbroker_consumer] ADD MEMBER {{ login|name }};
{% else %}
-- The role shows the dead letters of the login's own queues, and wakes the pump.
IF DATABASE_PRINCIPAL_ID(N'ssbroker_consumer') IS NOT NULL ALTER ROLE [ssbroker_consumer] ADD MEMBER {{ login|name }};
{% endif %}
GO
{% endif %}
SET NOEXEC OFF;
GO
