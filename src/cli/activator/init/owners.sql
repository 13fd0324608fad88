{% from "shared" import append_rows, lacks %}
{# The check that the script of `init` takes nothing from another application of the same name. setup.sql
   includes it. #}
{% set receiver = worker_login or login %}
-- Another team's application can have the same name. The script takes no service from it, and none of its messages.
DECLARE @taken nvarchar(max) = N'', @consent nvarchar(max) = N'';
DECLARE @activators TABLE (notification sysname NOT NULL, is_ours bit NOT NULL);
INSERT INTO @activators
SELECT name, IIF(service_name IN ({{ own_services }}), 1, 0)
FROM sys.event_notifications
WHERE parent_id = OBJECT_ID({{ queue|queue|text }})
    AND name IN ({{ (name ~ "_activation")|text }}, {{ (name ~ "_disabled")|text }});
{% if not receiver %}
IF EXISTS (SELECT 1 FROM @activators) AND NOT EXISTS (SELECT 1 FROM @activators WHERE is_ours = 1)
    SET @taken = {{ ("The queue " ~ queue ~ " notifies another activator. ")|text }};
{% call append_rows("consent") %}
    SELECT CONCAT(N' DROP EVENT NOTIFICATION ', QUOTENAME(notification), N' ON QUEUE ', {{ queue|queue|text }}, N';')
    FROM @activators
    WHERE @taken <> N'';
{% endcall %}
{% endif %}
{% if receiver or sender_login %}
-- A permission that an administrator has granted to the new owner is the consent. Without it, the service must belong
-- to dbo, to this activator or to a user without a login, and no other init may have set up its queue.
DECLARE @owner sysname, @grant nvarchar(max), @last_user nvarchar(max) = N'';
DECLARE @is_foreign bit = IIF(EXISTS (SELECT 1 FROM @activators), 1, 0);
{% if is_known %}
-- The configuration had this application before, so its own event notifications are expected.
IF EXISTS (SELECT 1 FROM @activators WHERE is_ours = 1) SET @is_foreign = 0;
{% endif %}
{% endif %}
{# An activator has RECEIVE on the queue even if a worker owns the service, so that permission shows no consent. #}
{% for owned, taker, is_activator in [
    [service, receiver, not is_launched_reader], [client, sender_login, false]
] if taker %}
SET @owner = NULL;
SELECT @owner = p.name,
{% if is_activator %}
    @grant = N'TAKE OWNERSHIP ON SERVICE::' + QUOTENAME(s.name)
{% else %}
    @grant = CONCAT(N'RECEIVE ON ', QUOTENAME(OBJECT_SCHEMA_NAME(s.service_queue_id)), N'.',
        QUOTENAME(OBJECT_NAME(s.service_queue_id)))
{% endif %}
FROM sys.services AS s
JOIN sys.database_principals AS p ON p.principal_id = s.principal_id
WHERE s.name = {{ owned|text }}
    AND p.name <> {{ taker|text }}
    AND (@is_foreign = 1
        OR (p.authentication_type <> 0 OR p.type = 'R') AND p.name NOT IN (N'dbo', {{ (login or taker)|text }}))
{% if is_activator %}
    AND {{ lacks("TAKE OWNERSHIP", 17, "s.service_id"|word, taker) }};
{% else %}
    AND {{ lacks("RECEIVE", 1, "s.service_queue_id"|word, taker) }};
{% endif %}
IF @owner IS NOT NULL
BEGIN
    SET @taken += CONCAT(N'The service ', {{ owned|text }}, N' belongs to the user ', @owner, N'. ');
    IF USER_ID({{ taker|text }}) IS NULL AND @last_user <> {{ taker|text }}
        SET @consent += CONCAT(N' CREATE USER ', {{ taker|name|text }}, N' FOR LOGIN ', {{ taker|name|text }}, N';');
    SET @consent += CONCAT(N' GRANT ', @grant, N' TO ', {{ taker|name|text }}, N';');
    SET @last_user = {{ taker|text }};
END;
{% endfor %}
IF @taken <> N''
BEGIN
    DECLARE @problem nvarchar(2047) = CONCAT(@taken,
        N'Nothing was changed. If that is another application, run init with another name. ',
        N'To take it over, run this and then this script again:', @consent);
    -- SSMS and sqlcmd go on after an error, so the later parts of the script read this too.
    EXEC sys.sp_set_session_context N'ssbroker.login_problem', @problem;
    RAISERROR(N'%s', 16, 1, @problem);
    SET NOEXEC ON;
END;
GO
