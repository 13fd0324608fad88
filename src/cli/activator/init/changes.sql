{% from "shared" import append_rows %}
{# Lets the script of `init` say what it has done. setup.sql includes it before the first change, and with `reports`
   after the last one. Each fact is a number, and is NULL while its object is missing. #}
{% macro fact(kind, subject) %}
SET @value = (
{{ caller() }}
);
INSERT INTO @facts (kind, subject, value) VALUES ({{ kind|text }}, {{ subject|text }}, @value);
{% endmacro %}
{# The number of a queue's rows in a table of ssbroker, which may lack the column or be missing. #}
{% macro stored_fact(subject, queue, table, column, condition) %}
SELECT @value = NULL, @queue = OBJECT_ID({{ queue|queue|text }}, N'SQ');
IF @queue IS NOT NULL AND COL_LENGTH({{ table|text }}, {{ column|text }}) IS NOT NULL
    EXEC sp_executesql N'SELECT @value = COUNT(*)
        FROM {{ table|word }} WITH (NOLOCK)
        WHERE {{ condition|word }};',
        N'@queue int, @value bigint OUTPUT', @queue, @value OUTPUT;
INSERT INTO @facts (kind, subject, value) VALUES (N'setting', {{ subject|text }}, @value);
{% endmacro %}
{% macro queue_facts(queue) %}
{% call fact("object", "the queue " ~ queue|queue|plain) %}
    OBJECT_ID({{ queue|queue|text }}, N'SQ')
{% endcall %}
{% call fact("setting", "the poison message handling of " ~ queue|queue|plain) %}
    SELECT CAST(is_poison_message_handling_enabled AS int)
    FROM sys.service_queues
    WHERE object_id = OBJECT_ID({{ queue|queue|text }})
{% endcall %}
{% endmacro %}
{% macro service_fact(service) %}
{% call fact("service", "the service " ~ service) %}
    SELECT principal_id
    FROM sys.services
    WHERE name = {{ service|text }}
{% endcall %}
{% endmacro %}
{% if reports %}
-- The script says what it has changed.
{% else %}
-- The state before the first change, for the report at the end.
{% endif %}
SET NOCOUNT ON;
DECLARE @value bigint, @queue int;
DECLARE @versions TABLE (name nvarchar(300) NOT NULL, version int NULL);
DECLARE @facts TABLE (
    position int IDENTITY(1, 1) NOT NULL,
    kind nvarchar(10) NOT NULL,
    subject nvarchar(600) NOT NULL,
    value bigint NULL,
    earlier bigint NULL
);
{% call fact("broker", "") %}
    SELECT CAST(is_broker_enabled AS int)
    FROM sys.databases
    WHERE database_id = DB_ID()
{% endcall %}
INSERT INTO @versions
{{ installed_versions|sql }}
{% call fact("version", "") %}
    SELECT MAX(version)
    FROM @versions
{% endcall %}
{% call fact("own", "") %}
    SELECT SUM(version)
    FROM @versions
{% endcall %}
{% call fact("own", "") %}
    SELECT NULLIF(COUNT(*), 0)
    FROM sys.objects WITH (NOLOCK)
    WHERE schema_id IN (SCHEMA_ID(N'ssbroker'), SCHEMA_ID(N'ssbroker_internal'))
{% endcall %}
{% call fact("own", "") %}
    SELECT NULLIF(COUNT(*), 0)
    FROM sys.indexes AS i WITH (NOLOCK)
    JOIN sys.tables AS t WITH (NOLOCK) ON t.object_id = i.object_id
    WHERE t.schema_id IN (SCHEMA_ID(N'ssbroker'), SCHEMA_ID(N'ssbroker_internal'))
{% endcall %}
{% call fact("own", "") %}
    SELECT NULLIF(COUNT(*), 0)
    FROM sys.database_permissions
    WHERE USER_NAME(grantee_principal_id) IN (N'ssbroker_sender', N'ssbroker_consumer', N'ssbroker_monitor')
{% endcall %}
{% for served in queues %}
{{ queue_facts(served) }}
{% endfor %}
{% if owns_queue %}
{{ service_fact(service) }}
{{ queue_facts(client_queue) }}
{{ service_fact(client) }}
{% if runs_jobs %}
{{ stored_fact("the job history of " ~ queue, queue, "ssbroker.job_queues", "keep_seconds",
    "OBJECT_ID(queue_name) = @queue AND keep_seconds IS NOT NULL") }}
{% endif %}
{% endif %}
{% if notification_queue %}
{{ queue_facts(notification_queue) }}
{{ service_fact(notifications) }}
{% endif %}
{% for served in queues %}
{% for title in [name ~ "_activation", name ~ "_disabled"] %}
{% call fact("object", "the event notification " ~ title ~ (" on " ~ served if queues|length > 1 else "")) %}
    SELECT NULLIF(COUNT(*), 0)
    FROM sys.event_notifications
    WHERE name = {{ title|text }} AND parent_id = OBJECT_ID({{ served|queue|text }})
{% endcall %}
{% endfor %}
{{ stored_fact("whether senders share their dialogs to " ~ served, served, "ssbroker_internal.targets", "queue_id",
    "queue_id = @queue") }}
{% endfor %}
{% for grantee in users %}
{% call fact("object", "the user " ~ grantee) %}
    USER_ID({{ grantee|text }})
{% endcall %}
{% call fact("setting", "the permissions of " ~ grantee) %}
    SELECT (SELECT COUNT(*) FROM sys.database_permissions WHERE grantee_principal_id = p.principal_id)
        + (SELECT COUNT(*) FROM sys.database_role_members WHERE member_principal_id = p.principal_id)
    FROM sys.database_principals AS p
    WHERE p.name = {{ grantee|text }}
{% endcall %}
{% endfor %}
{% if not reports %}
-- A temporary table would not outlast this batch in every migration tool. Each value takes 12 digits, and 0 is NULL.
DECLARE @digits nvarchar(max) = N'';
{% call append_rows("digits") %}
    SELECT RIGHT(CONCAT(N'000000000000', value + 1), 12)
    FROM @facts
    ORDER BY position;
{% endcall %}
DECLARE @before varchar(8000) = @digits;
EXEC sys.sp_set_session_context N'ssbroker.before', @before;
{% else %}
DECLARE @before varchar(8000) = CAST(SESSION_CONTEXT(N'ssbroker.before') AS varchar(8000));
UPDATE @facts
SET earlier = NULLIF(CAST(SUBSTRING(@before, 12 * position - 11, 12) AS bigint), 0) - 1;
DECLARE @version bigint, @earlier_version bigint;
SELECT @version = value, @earlier_version = earlier
FROM @facts
WHERE kind = N'version';
-- Only the changes remain. The settings of a new object are part of its creation.
DELETE FROM @facts
WHERE value IS NULL OR value = earlier OR kind = N'setting' AND earlier IS NULL;

DECLARE @created nvarchar(max) = N'', @handed nvarchar(max) = N'', @settings nvarchar(max) = N'';
{% call append_rows("created") %}
    SELECT CONCAT(N', ', subject, IIF(kind = N'service' AND value <> 1, N' (owner ' + USER_NAME(value) + N')', N''))
    FROM @facts
    WHERE kind IN (N'object', N'service') AND earlier IS NULL
    ORDER BY position;
{% endcall %}
{% call append_rows("handed") %}
    SELECT CONCAT(N', and of ', subject, N' from ', USER_NAME(earlier), N' to ', USER_NAME(value))
    FROM @facts
    WHERE kind = N'service' AND earlier IS NOT NULL
    ORDER BY position;
{% endcall %}
{% call append_rows("settings") %}
    SELECT CONCAT(N', ', subject)
    FROM @facts
    WHERE kind = N'setting'
    ORDER BY position;
{% endcall %}

IF EXISTS (SELECT 1 FROM @facts WHERE kind = N'broker')
    PRINT N'Enabled Service Broker.';
IF @version > @earlier_version
    PRINT CONCAT(N'Upgraded the objects of ssbroker from version ', @earlier_version, N' to ', @version, N'.');
ELSE IF EXISTS (SELECT 1 FROM @facts WHERE kind = N'own' AND earlier IS NOT NULL)
    PRINT N'Added or updated some objects of ssbroker.';
ELSE IF EXISTS (SELECT 1 FROM @facts WHERE kind = N'own')
    PRINT N'Installed the objects of ssbroker.';
IF @created <> N''
    PRINT CONCAT(N'Created ', STUFF(@created, 1, 2, N''), N'.');
IF @handed <> N''
    PRINT CONCAT(N'Changed the owner ', STUFF(@handed, 1, 6, N''), N'.');
IF @settings <> N''
    PRINT CONCAT(N'Changed ', STUFF(@settings, 1, 2, N''), N'.');
IF NOT EXISTS (SELECT 1 FROM @facts)
    PRINT {{ ("Nothing was changed, because the application " ~ name ~ " is already set up.")|text }};
{% endif %}
SET NOCOUNT OFF;
GO
