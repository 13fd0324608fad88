{% from "shared" import activator_grants, allow_reenable, check_logins, grant_on_queue, grant_on_table, grant_send, in_database %}
{% from "shared" import lacks_receive_on_q, limit_waits, owner, receiver_grants, restore_settings, sender_grants, user %}
{# The part for the sender's database, if the receiver is in another database of the same server. #}
{% macro inspector(name, login) %}
{{ in_database(from.database) }}
{{ require_owner|sql }}
-- Lets the receiver's login tell which dialogs are shared, so that a handler's end deletes no other message. It sees the
-- handles and services of dialogs, but no message. Like every user, it also gets what this database grants to public.
-- Dialog security has another user for the receiver, which must not have a login, because it owns a certificate.
DECLARE @inspector sysname = (SELECT name FROM sys.database_principals WHERE sid = SUSER_SID({{ login|text }}));
IF @inspector IS NULL
BEGIN
    IF USER_ID({{ name|text }}) IS NULL CREATE USER {{ name|name }} FOR LOGIN {{ login|name }};
    SET @inspector = {{ name|text }};
END;
DECLARE @to nvarchar(300) = CONCAT(N' TO ', QUOTENAME(@inspector), N';'), @grants nvarchar(max) = N'';
{% set inspector_has %}
EXISTS (SELECT 1 FROM sys.database_permissions WHERE grantee_principal_id = USER_ID(@inspector) AND class = 1 AND minor_id = 0
    AND state IN ('G', 'W')
{%- endset %}
IF NOT {{ inspector_has }} AND type = 'VW' AND major_id = OBJECT_ID({{ from.queue|queue|text }}))
    SET @grants += CONCAT(N'GRANT VIEW DEFINITION ON ', {{ from.queue|queue|text }}, @to);
IF OBJECT_ID(N'ssbroker_internal.dialogs') IS NULL
    PRINT CONCAT(N'If you install ssbroker.send in the database ', DB_NAME(), N', run this script again afterwards. ',
        N'Otherwise the receiver cannot tell which of its dialogs are shared.');
ELSE IF NOT {{ inspector_has }} AND type = 'SL' AND major_id = OBJECT_ID(N'ssbroker_internal.dialogs'))
    SET @grants += CONCAT(N'GRANT SELECT ON [ssbroker_internal].[dialogs]', @to);
IF @inspector <> N'dbo' EXEC (@grants);
GO
{% endmacro %}
-- The rights that programs need, and no others. Logins have to exist.
--
-- Run it as a member of db_owner. Whoever works as a user owns the service of its side: END CONVERSATION is for the owner of a
-- conversation, and the target asks whether the owner of the service may send.
--
-- Run the script of `ssbroker setup print tables` too. Without its procedure count_pending, a program cannot see that a
-- failed conversation has no pending messages, and leaves it open.
{% set activator_user = to.user if to.user and activator_receives else activator.login %}
{% set receiver = to.user or (activator_user if activator_receives else none) %}
{% set receiver_login = activator.login if activator_receives else to.login %}
{% set needs_inspector = receiver and receiver_login and one_server and not one_database %}
{% set logins = [
    {"database": from.database, "user": from.user, "login": from.login if at_from else none, "service": from.service},
    {"database": to.database, "user": receiver, "login": receiver_login if at_to else none, "service": to.service},
    {"database": to.database, "user": activator_user, "login": activator.login if at_to and not activator_receives else none},
    {"database": from.database, "user": (receiver or "") ~ "Inspector", "login": receiver_login if needs_inspector else none, "takes_any_user": true},
]|selectattr("user")|selectattr("login")|list %}
{# The script of the roles ends the skipping after a failed check. #}
{% macro create_roles() %}
{{ roles|sql }}
{{ skip_unless_owner|sql }}
{% if logins %}
IF {{ has_login_problem|word }} SET NOEXEC ON;
GO
{% endif %}
{% endmacro %}
{{ limit_waits() }}
{{ check_logins(logins) }}
{% if from.user and at_from %}
{{ in_database(from.database) }}
{{ require_owner|sql }}
{{ create_roles() }}
-- Begins conversations, sends, and reads the replies. The role ssbroker_consumer keeps a failing or late reply as a dead letter,
-- and shows only the rows of the queues that the user may receive from.
{{ user(from.user, from.login) }}
GO
{{ owner(from.service, from.user, to.service if one_database and one_server else none) }}
{{ sender_grants(from.user, from.queue, contract) }}
GO
{% endif %}
{# A database without a name is the one in which the script begins. #}
{% if needs_inspector and not from.database %}
{{ inspector(receiver ~ "Inspector", receiver_login) }}
{% endif %}
{% if receiver and at_to %}
{{ in_database(to.database) }}
{{ require_owner|sql }}
{% if not (from.user and at_from and one_database) %}
{{ create_roles() }}
{% endif %}
-- Receives, replies and ends conversations, and keeps attempts, retries and dead letters in the schema ssbroker.
{{ user(receiver, receiver_login) }}
GO
{{ owner(to.service, receiver) }}
{{ receiver_grants(receiver, to.queue, from.queue if one_database and one_server else none, contract) }}
GO
{% endif %}
{% if from.user and one_database and one_server %}
-- After a change of owner, which takes all rights on the service away.
{{ grant_send(to.service, from.user) }}
GO
{% endif %}
{% if activator.login and at_to %}
{{ in_database(to.database) }}
{{ require_owner|sql }}
-- The activator receives notifications, and polls the queue and its dead letters.
{{ user(activator_user, activator.login) }}
GO
{% if activator.queue %}
{{ grant_on_queue(["RECEIVE"], activator.queue, activator_user) }}
{% else %}
DECLARE @grant nvarchar(max) = (
    SELECT TOP (1) CASE WHEN {{ lacks_receive_on_q(activator_user) }}
        THEN CONCAT(N'GRANT RECEIVE ON ', QUOTENAME(SCHEMA_NAME(q.schema_id)), N'.', QUOTENAME(q.name), N' TO ', {{ activator_user|name|text }})
        ELSE N'' END
    FROM sys.services AS s JOIN sys.service_queues AS q ON q.object_id = s.service_queue_id
{% if activator.service %}
    WHERE s.name = {{ activator.service|text }}
{% else %}
    -- The notification service that `ssbroker init` has connected to the queue.
    WHERE s.name LIKE N'//%/notifications' AND s.name COLLATE Latin1_General_BIN2 IN (
        SELECT service_name FROM sys.event_notifications WHERE parent_id = OBJECT_ID({{ to.queue|queue|text }}))
{% endif %}
    ORDER BY s.name);
IF @grant IS NOT NULL EXEC (@grant);
ELSE {{ grant_on_queue(["RECEIVE"], "NotificationQueue", activator_user) }}
{% endif %}
{{ activator_grants(activator_user, to.queue) }}
-- For [history] and [pair].
{{ grant_on_table(["SELECT", "INSERT", "DELETE"], "runs", activator_user) }}
{{ grant_on_table(["SELECT", "INSERT", "UPDATE"], "leases", activator_user) }}
-- Only for a queue that launches programs, that rollbacks can disable, and that reports this to the activator.
IF EXISTS (SELECT 1 FROM sys.service_queues
           WHERE object_id = OBJECT_ID({{ to.queue|queue|text }}) AND is_poison_message_handling_enabled = 1)
    AND 2 = (SELECT COUNT(DISTINCT e.type_desc)
             FROM sys.event_notifications AS n
             JOIN sys.events AS e ON e.object_id = n.object_id
             WHERE n.parent_id = OBJECT_ID({{ to.queue|queue|text }})
                 AND e.type_desc IN (N'QUEUE_ACTIVATION', N'BROKER_QUEUE_DISABLED'))
BEGIN
{{ allow_reenable(to.queue, activator_user) }}
    PRINT CONCAT(N'The activator may now enable the queue, and also change its other settings. If you do not use `reenable`, ',
        N'run: REVOKE ALTER ON ', {{ to.queue|queue|text }}, N' FROM ', {{ activator_user|name|text }}, N';');
END;
-- Optional: the queue monitor needs VIEW SERVER STATE in master.
{% if not activator_receives %}
-- This login owns no service, so it cannot end conversations for a feed-mode handler. For that, print this script without --to-user.
{% endif %}
GO
{% endif %}
{% if needs_inspector and from.database %}
{{ inspector(receiver ~ "Inspector", receiver_login) }}
{% endif %}
{{ restore_settings() }}
