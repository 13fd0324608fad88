{% from "shared" import changing_queue, in_database, limit_waits, restore_settings %}
{% set service = activator.service or "//ssbroker/Notifications" %}
{% set queue = activator.queue or "NotificationQueue" %}
-- Lets an external activator hear of messages in a queue, and of the queue being switched off.
--
-- Needs CREATE QUEUE, CREATE SERVICE and ALTER on the watched queue, which must have no internal activation (error 9718).
{{ in_database(to.database) }}
{{ limit_waits() }}
IF OBJECT_ID({{ queue|queue|text }}, N'SQ') IS NULL
    CREATE QUEUE {{ queue|queue }};
GO
IF NOT EXISTS (SELECT 1 FROM sys.services WHERE name = {{ service|text }})
    CREATE SERVICE {{ service|name }} ON QUEUE {{ queue|queue }}
        ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
GO
{% for event in [["Activation", "QUEUE_ACTIVATION"|word], ["Disabled", "BROKER_QUEUE_DISABLED"|word]] %}
{% set title = to.queue|bare ~ event[0] %}
IF NOT EXISTS (SELECT 1 FROM sys.event_notifications
               WHERE name = {{ title|text }} AND parent_id = OBJECT_ID({{ to.queue|queue|text }}))
{% call changing_queue(to.queue) %}
    CREATE EVENT NOTIFICATION {{ title|name }} ON QUEUE {{ to.queue|queue }}
        FOR {{ event[1] }} TO SERVICE {{ service|text }}, N'current database';
{% endcall %}
GO
{% endfor %}
{{ restore_settings() }}
