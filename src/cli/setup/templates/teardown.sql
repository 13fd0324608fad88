{% from "removing" import all_or_nothing, print_errors %}
-- Removes what the other scripts made, in the order the server enforces. It is one batch and one transaction, so it
-- changes everything or nothing.
--
-- Dropping a service deletes its messages. If a service has unread or pending messages, the script reports their number
-- and stops. Stop all senders and readers first.
--
-- Needs CONTROL on the databases. Master keys, logins, endpoints and the other users of the certificates stay.
{# Runs the statement that the caller's query returns, until that returns none. #}
{% macro drop_each() %}
    WHILE 1 = 1
    BEGIN
        SET @statement = ({{ caller() }});
        IF @statement IS NULL BREAK;
        EXEC (@statement);
    END;
{% endmacro %}
{% macro removed(side, far) %}
{% if side.database %}
    USE {{ side.database|name }};
{% endif %}
    SET @messages = (
        SELECT COUNT_BIG(*)
        FROM sys.transmission_queue
        WHERE from_service_name = {{ side.service|text }} AND is_end_of_dialog = 0 AND is_conversation_error = 0);
    IF OBJECT_ID({{ side.queue|queue|text }}, N'SQ') IS NOT NULL
        SET @messages += (
            SELECT COUNT_BIG(*)
            FROM {{ side.queue|queue }}
            WHERE message_type_name NOT LIKE N'http://schemas.microsoft.com/SQL/ServiceBroker/%'
                -- An application's Error message has a positive code.
                OR message_type_name = N'http://schemas.microsoft.com/SQL/ServiceBroker/Error'
                    AND CAST(message_body AS nvarchar(max)) NOT LIKE N'%<Code>-%');
    SET @error = CONCAT(N'The teardown would delete ', @messages, N' messages of the service ',
        REPLACE({{ side.service|text }}, N'%', N'%%'),
        N'. Handle them first, or set @delete_messages = 1 in this script.');
    IF @messages > 0 AND @delete_messages = 0 THROW 50000, @error, 1;

    IF OBJECT_ID({{ side.queue|queue|text }}, N'SQ') IS NOT NULL
    BEGIN
{{ print_errors(side.queue|queue) }}
    END;
{% call drop_each() %}SELECT TOP (1) N'DROP EVENT NOTIFICATION ' + QUOTENAME(name)
                + {{ (" ON QUEUE " ~ side.queue|queue|plain)|text }}
            FROM sys.event_notifications
            WHERE parent_id = OBJECT_ID({{ side.queue|queue|text }}){% endcall %}
{% call drop_each() %}SELECT TOP (1) N'DROP ROUTE ' + QUOTENAME(name)
            FROM sys.routes
            WHERE remote_service_name = {{ far.service|text }}{% endcall %}
{% call drop_each() %}SELECT TOP (1) N'DROP REMOTE SERVICE BINDING ' + QUOTENAME(name)
            FROM sys.remote_service_bindings
            WHERE remote_service_name = {{ far.service|text }}{% endcall %}
    IF EXISTS (SELECT 1 FROM sys.services WHERE name = {{ side.service|text }}) DROP SERVICE {{ side.service|name }};
    IF OBJECT_ID({{ side.queue|queue|text }}, N'SQ') IS NOT NULL DROP QUEUE {{ side.queue|queue }};
{% endmacro %}
{% macro language() %}
{% if contract %}
    IF EXISTS (SELECT 1 FROM sys.service_contracts WHERE name = {{ contract|text }}) DROP CONTRACT {{ contract|name }};
{% endif %}
{% for message in messages + replies %}
    IF EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = {{ message|text }})
        DROP MESSAGE TYPE {{ message|name }};
{% endfor %}
{% for user in [from.user, to.user] %}
{% if user %}
{% call drop_each() %}SELECT TOP (1) N'DROP CERTIFICATE ' + QUOTENAME(name)
            FROM sys.certificates
            WHERE principal_id = USER_ID({{ user|text }}){% endcall %}
    IF EXISTS (SELECT 1 FROM sys.database_principals WHERE name = {{ user|text }}) DROP USER {{ user|name }};
{% endif %}
{% endfor %}
{% endmacro %}
DECLARE @messages bigint, @error nvarchar(1000);
{% call all_or_nothing() %}
{% if at_from %}
{{ removed(from, to) }}
{% if not (at_to and one_database) %}
{{ language() }}
{% if to.user %}
    IF USER_ID({{ (to.user ~ "Inspector")|text }}) IS NOT NULL DROP USER {{ (to.user ~ "Inspector")|name }};
{% endif %}
{% endif %}
{% endif %}
{% if at_to %}
{{ removed(to, from) }}
{{ language() }}
{% endif %}
{% endcall %}
GO
