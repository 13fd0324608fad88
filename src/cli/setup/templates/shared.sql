{# What several scripts say the same way. Every value is written as a name or as a text. #}
{% macro in_database(database) %}
{% if database %}
USE {{ database|name }};
GO
{% endif %}
{% endmacro %}

{# The test of doctor's finding database-owner-gone. Without VIEW ANY DEFINITION, the name of another login may be hidden. #}
{% macro check_owner() %}
-- After a restore from another server, the owner of the database may be a login that this server lacks.
DECLARE @new_owner nvarchar(128) = ISNULL((SELECT SUSER_SNAME(owner_sid) FROM sys.databases WHERE database_id = 1), N'sa');
IF EXISTS (SELECT 1 FROM sys.databases AS d JOIN sys.database_principals AS p ON p.principal_id = 1
    WHERE d.database_id = DB_ID()
        AND (p.sid <> d.owner_sid OR SUSER_SNAME(d.owner_sid) IS NULL AND HAS_PERMS_BY_NAME(NULL, NULL, N'VIEW ANY DEFINITION') = 1))
BEGIN
    PRINT CONCAT(N'Warning: the owner of this database does not match a login of this server, so messages may not arrive (error 15517). ',
        N'To fix that, run: ALTER AUTHORIZATION ON DATABASE::', QUOTENAME(DB_NAME()), N' TO ', QUOTENAME(@new_owner), N';');
    IF EXISTS (SELECT 1 FROM sys.databases WHERE database_id = DB_ID() AND is_trustworthy_on = 1)
        PRINT N'The database is TRUSTWORTHY, so its db_owner members gain the permissions of the new owner. Prefer a login that has few.';
END;
GO
{% endmacro %}

{# Stops the script unless each login can get its permissions through the user of the given name. SQL Server links the two by SID.
   Each entry has `user` and `login`, and is ignored without either. It may have a `database`, a `service` that the user will own, and
   `takes_any_user` if the script uses a user of another name too. If the login does not exist, the user stands in for it.
   After a later SET NOEXEC OFF, the script must test HAS_LOGIN_PROBLEM of print.rs. #}
{% macro check_logins(entries) %}
{% set entries = entries|selectattr("user")|selectattr("login")|list %}
{% if entries %}
-- Each login must belong to the user who gets its permissions. The script never maps a user to another login.
DECLARE @logins TABLE (
    position int NOT NULL, database_name sysname NOT NULL, login_name sysname NOT NULL, login_sid varbinary(85) NULL,
    user_name sysname NOT NULL, user_sid varbinary(85) NULL, user_exists bit NOT NULL, has_had_login bit NOT NULL,
    other_user sysname NULL, takes_any_user bit NOT NULL, service_of_group nvarchar(256) NULL);
{% for entry in entries %}
{% set database = entry.database|default(none) %}
{% set sys %}{% if database %}{{ database|name }}.{% endif %}sys{% endset %}
INSERT INTO @logins
SELECT {{ loop.index }}, {% if database %}{{ database|text }}{% else %}DB_NAME(){% endif %}, {{ entry.login|text }}, wanted.sid,
    {{ entry.user|text }}, named.sid, IIF(named.name IS NULL, 0, 1), IIF(named.authentication_type IN (1, 3), 1, 0),
    (SELECT MIN(name) FROM {{ sys }}.database_principals WHERE sid = wanted.sid AND name <> {{ entry.user|text }}),
    {{ 1 if entry.takes_any_user is defined else 0 }},
{% if entry.service|default(none) %}
    CASE WHEN (named.type IN ('G', 'X') OR EXISTS (SELECT 1 FROM sys.server_principals WHERE sid = wanted.sid AND type IN ('G', 'X')))
        AND NOT EXISTS (SELECT 1 FROM {{ sys }}.services WHERE name = {{ entry.service|text }} AND principal_id = named.principal_id)
        THEN {{ entry.service|text }} END
{% else %}
    NULL
{% endif %}
FROM (SELECT SUSER_SID({{ entry.login|text }}) AS sid) AS wanted
LEFT JOIN {{ sys }}.database_principals AS named ON named.name = {{ entry.user|text }};
{% endfor %}
DECLARE @problem nvarchar(2047) = (
    SELECT TOP (1) problem
    FROM (
        SELECT position, CASE
            WHEN other_user IS NOT NULL AND takes_any_user = 1 THEN NULL
            WHEN other_user = N'dbo' THEN CONCAT(N'The login ', login_name, N' is the user dbo of the database ', database_name,
                N', so it cannot be the user ', user_name, N'. Name another login, or give the database another owner: ',
                N'ALTER AUTHORIZATION ON DATABASE::', QUOTENAME(database_name), N' TO [sa];')
            WHEN other_user IS NOT NULL THEN CONCAT(N'The login ', login_name, N' has the user ', other_user, N' in the database ',
                database_name, N', but this script is for the user ', user_name, N'. ',
                IIF(user_exists = 1, CONCAT(N'Rename or drop ', user_name, N', and then rename '), N'Rename '), other_user,
                N', which keeps its permissions: ALTER USER ', QUOTENAME(other_user), N' WITH NAME = ', QUOTENAME(user_name), N';')
            WHEN user_exists = 1 AND login_sid <> ISNULL(user_sid, 0x) THEN CONCAT(N'The user ', user_name, N' of the database ',
                database_name, N' does not belong to the login ', login_name, N'. ',
                IIF(has_had_login = 1,
                    CONCAT(N'It is orphaned, as after a restore on another server, or it belongs to another login. ',
                        N'If no other login needs it, run: ALTER USER ', QUOTENAME(user_name), N' WITH LOGIN = ', QUOTENAME(login_name), N';'),
                    N'It is a role, or was created without a login, so it cannot get one. Rename or drop it first.'))
            WHEN service_of_group IS NOT NULL THEN CONCAT(N'The login ', login_name, N' is a group, which cannot own the service ',
                service_of_group, N'. Name the account of the program instead. A member of a Windows group needs no login of its own.')
            -- Without this permission, a login may only be hidden.
            WHEN user_exists = 0 AND login_sid IS NULL AND HAS_PERMS_BY_NAME(NULL, NULL, N'VIEW ANY DEFINITION') = 1
                THEN CONCAT(N'The login ', login_name, N' does not exist. Create it, or let another login stand in for it in the database ',
                    database_name, N': CREATE USER ', QUOTENAME(user_name), N' FOR LOGIN [OTHER];')
        END AS problem
        FROM @logins
    ) AS checked
    WHERE problem IS NOT NULL
    ORDER BY position);
-- SSMS and sqlcmd go on after an error, so the later parts of the script read this too.
EXEC sys.sp_set_session_context N'ssbroker.login_problem', @problem;
IF @problem IS NOT NULL
BEGIN
    RAISERROR(N'%s', 16, 1, @problem);
    SET NOEXEC ON;
END;
GO
{% endif %}
{% endmacro %}

{# Readers and senders queue up behind a change that waits for a lock. #}
{% macro limit_waits() %}
SET LOCK_TIMEOUT 5000;
GO
{% endmacro %}

{# Ends `limit_waits`, and the skipping after a failed check. #}
{% macro restore_settings() %}
SET NOEXEC OFF;
SET LOCK_TIMEOUT -1;
GO
{% endmacro %}

{# For a CATCH block that has caught error 1222. #}
{% macro explain_timeout(subject) %}
    {{ fail("The script could not change " ~ subject ~ ", because another transaction held a lock for five seconds (error 1222). "
        ~ "Readers and senders would wait behind the change, so the script does not wait longer. Stop the readers, and run it again.") }}
{% endmacro %}

{# The caller's statement changes a queue that may be in use. It counts as one statement, so it can follow an IF. #}
{% macro changing_queue(queue) %}
BEGIN TRY
{{ caller() }}
END TRY
BEGIN CATCH
    IF ERROR_NUMBER() <> 1222 THROW;
{{ explain_timeout("the queue " ~ queue|queue|plain) }}
END CATCH;
{% endmacro %}

{# Whether a user lacks a permission. Every GRANT clears the server's security cache and locks metadata, even one that changes nothing. #}
{% macro lacks(permission, class, id, user) -%}
NOT EXISTS (SELECT 1 FROM sys.database_permissions WHERE grantee_principal_id = DATABASE_PRINCIPAL_ID({{ user|text }})
    AND permission_name = {{ permission|text }} AND state IN ('G', 'W') AND class = {{ class }} AND minor_id = 0
    AND major_id = {{ id }})
{%- endmacro %}

{# `object` is a quoted name. Like the next macros, it counts as one statement. #}
{% macro grant_on_object(permissions, object, user) %}
IF {% for permission in permissions %}{% if not loop.first %}

    OR {% endif %}{{ lacks(permission, 1, ("OBJECT_ID(" ~ object|text|plain ~ ")")|word, user) }}{% endfor %}

    GRANT {{ permissions|join(", ")|word }} ON {{ object|sql }} TO {{ user|name }};
{% endmacro %}

{% macro grant_on_queue(permissions, queue, user) %}
{{ grant_on_object(permissions, queue|queue|plain, user) }}
{% endmacro %}

{% macro grant_on_database(permission, user) %}
IF {{ lacks(permission, 0, 0, user) }}
    GRANT {{ permission|word }} TO {{ user|name }};
{% endmacro %}

{% macro grant_send(service, user) %}
IF {{ lacks("SEND", 17, ("(SELECT service_id FROM sys.services WHERE name = " ~ service|text|plain ~ ")")|word, user) }}
    GRANT SEND ON SERVICE::{{ service|name }} TO {{ user|name }};
{% endmacro %}

{# For a table of ssbroker, which may not be installed. #}
{% macro grant_on_table(permissions, table, user) %}
IF OBJECT_ID({{ ("ssbroker." ~ table)|text }}) IS NOT NULL
BEGIN
{{ grant_on_object(permissions, "[ssbroker].[" ~ table ~ "]", user) }}
END;
{% endmacro %}

{# A condition that the user has no RECEIVE yet on the queue `q` of sys.service_queues. #}
{% macro lacks_receive_on_q(user) -%}
{{ lacks("RECEIVE", 1, "q.object_id"|word, user) }}
{%- endmacro %}

{# With a login, it follows `check_logins`. #}
{% macro user(name, login) %}
IF NOT EXISTS (SELECT 1 FROM sys.database_principals WHERE name = {{ name|text }})
{% if login %}
    CREATE USER {{ name|name }} FOR LOGIN {{ login|name }};
{% else %}
    CREATE USER {{ name|name }} WITHOUT LOGIN;
{% endif %}
{% endmacro %}

{# Appends each row of the caller's query to the variable @`name`. An assignment in the SELECT is not guaranteed to see every row.
   It declares a variable, so a batch can use it only once for each name. #}
{% macro append_rows(name) %}
DECLARE @{{ name|word }}_row nvarchar(max);
DECLARE {{ name|word }}_rows CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
{{ caller() }}
OPEN {{ name|word }}_rows;
WHILE 1 = 1
BEGIN
    FETCH NEXT FROM {{ name|word }}_rows INTO @{{ name|word }}_row;
    IF @@FETCH_STATUS <> 0 BREAK;
    SET @{{ name|word }} += @{{ name|word }}_row;
END;
DEALLOCATE {{ name|word }}_rows;
{% endmacro %}

{# Lets a user see the message types that have a validation: those of `contract`, and those of the services of `queue`.
   Declares variables, so a batch can use it only once. #}
{% macro see_message_types(user, queue, contract=none) %}
-- Shows which message types have a validation. Otherwise an invalid body, or the envelope of a trace, would fail its dialog.
DECLARE @types nvarchar(max) = N'';
{% call append_rows("types") %}
    SELECT DISTINCT CONCAT(N'GRANT VIEW DEFINITION ON MESSAGE TYPE::', QUOTENAME(t.name), N' TO ', {{ user|name|text }}, N';')
    FROM sys.service_contracts AS c
    JOIN sys.service_contract_message_usages AS u ON u.service_contract_id = c.service_contract_id
    JOIN sys.service_message_types AS t ON t.message_type_id = u.message_type_id
    WHERE t.validation <> 'N'
        AND t.name NOT LIKE N'http://schemas.microsoft.com/SQL/%'
        AND {{ lacks("VIEW DEFINITION", 15, "t.message_type_id"|word, user) }}
        AND (c.name = {{ (contract or "DEFAULT")|text }} OR EXISTS (
            SELECT 1
            FROM sys.services AS s
            JOIN sys.service_contract_usages AS offered ON offered.service_id = s.service_id
            WHERE s.service_queue_id = OBJECT_ID({{ queue|queue|text }}) AND offered.service_contract_id = c.service_contract_id));
{% endcall %}
EXEC (@types);
{% endmacro %}

{# Only the existing dialogs of a service show where it sends. #}
{% macro warn_of_other_targets(service, user, granted_target) %}
    -- A new dialog fails unless the owner of its service may send to the target.
    DECLARE @missing nvarchar(max) = N'';
{% call append_rows("missing") %}
    SELECT DISTINCT CONCAT(N'GRANT SEND ON SERVICE::', QUOTENAME(t.name), N' TO ', {{ user|name|text }}, N';', NCHAR(10))
    FROM sys.conversation_endpoints AS e WITH (NOLOCK)
    JOIN sys.services AS s ON s.service_id = e.service_id
    JOIN sys.services AS t ON t.name = e.far_service COLLATE Latin1_General_BIN2
    WHERE e.is_initiator = 1
        AND s.name = {{ service|text }}
{% if granted_target %}
        AND t.name <> {{ granted_target|text }}
{% endif %}
        AND t.principal_id <> USER_ID({{ user|text }})
        AND NOT EXISTS (
            SELECT 1
            FROM sys.database_permissions AS p
            WHERE p.class = 17
                AND p.major_id = t.service_id
                AND p.type = 'SN'
                AND p.state <> 'D'
                AND p.grantee_principal_id IN (0, USER_ID({{ user|text }})));
{% endcall %}
    IF @missing <> N''
        PRINT CONCAT(N'Warning: the service ', {{ service|text }}, N' has dialogs to other services, and its new owner ', {{ user|text }},
            N' needs SEND on them. Otherwise new dialogs fail with the error -8494. Unless a role grants it, run:');
    -- PRINT shows only 4,000 characters, so each statement gets its own.
    DECLARE @line_end int;
    WHILE DATALENGTH(@missing) > 0
    BEGIN
        SET @line_end = CHARINDEX(NCHAR(10), @missing COLLATE Latin1_General_BIN2);
        PRINT LEFT(@missing, @line_end - 1);
        SET @missing = STUFF(@missing, 1, @line_end, N'');
    END;
{% endmacro %}

{# Declares variables, so a batch can use it only once. `granted_target` is a service on which the script grants the user SEND. #}
{% macro owner(service, user, granted_target=none) %}
IF EXISTS (SELECT 1 FROM sys.services WHERE name = {{ service|text }} AND principal_id <> USER_ID({{ user|text }}))
BEGIN
    -- Dialog security uses the certificate of the service's owner. It is in use if a peer is known, or may be anonymous.
    DECLARE @secured nvarchar(2048) = (
        SELECT TOP (1) CONCAT(N'The owner of the service ', {{ service|text }}, N' stays ', USER_NAME(s.principal_id),
            N', because dialog security uses its certificate. Secured messages would no longer arrive with the owner ', {{ user|text }},
            N'. To hand the certificate over, run ALTER AUTHORIZATION ON CERTIFICATE::', QUOTENAME(c.name), N' TO ', {{ user|name|text }},
            N'; and then this script again. Name the new user in your topology too.')
        FROM sys.services AS s JOIN sys.certificates AS c ON c.principal_id = s.principal_id
        WHERE s.name = {{ service|text }} AND c.pvt_key_encryption_type = 'MK' AND c.expiry_date > GETUTCDATE() AND (
            EXISTS (SELECT 1 FROM sys.certificates WHERE pvt_key_encryption_type = 'NA')
            OR EXISTS (SELECT 1 FROM sys.database_permissions WHERE class = 17 AND major_id = s.service_id AND grantee_principal_id = 0))
        ORDER BY c.expiry_date DESC);
    -- THROW reads a percent sign as a format specification.
    SET @secured = REPLACE(@secured, N'%', N'%%');
    IF @secured IS NOT NULL THROW 50000, @secured, 1;
    -- Changing the owner drops the permissions on the service, so SEND is granted again.
    DECLARE @senders nvarchar(max) = N'';
{% call append_rows("senders") %}
    SELECT CASE p.state WHEN 'D' THEN N'DENY' ELSE N'GRANT' END + N' SEND ON SERVICE::' + {{ service|name|text }}
        + N' TO ' + QUOTENAME(USER_NAME(p.grantee_principal_id)) + N';'
    FROM sys.database_permissions AS p JOIN sys.services AS s ON s.service_id = p.major_id
    WHERE p.class = 17 AND p.type = 'SN' AND s.name = {{ service|text }} AND p.grantee_principal_id <> USER_ID({{ user|text }});
{% endcall %}
    ALTER AUTHORIZATION ON SERVICE::{{ service|name }} TO {{ user|name }};
    EXEC (@senders);
{{ warn_of_other_targets(service, user, granted_target) }}
END;
{% endmacro %}

{# The script of `init --minimal --kind launch` creates no roles. #}
{% macro join_role(role, user) %}
IF DATABASE_PRINCIPAL_ID({{ role|text }}) IS NOT NULL AND NOT EXISTS (SELECT 1 FROM sys.database_role_members
    WHERE role_principal_id = DATABASE_PRINCIPAL_ID({{ role|text }}) AND member_principal_id = DATABASE_PRINCIPAL_ID({{ user|text }}))
    ALTER ROLE {{ role|name }} ADD MEMBER {{ user|name }};
{% endmacro %}

{# What a sender needs beside the ownership of its service, and SEND on the target. A batch can use it only once. #}
{% macro sender_grants(user, queue, contract=none) %}
{{ grant_on_queue(["RECEIVE"], queue, user) }}
{% set contract_id %}(SELECT service_contract_id FROM sys.service_contracts WHERE name = {{ (contract or "DEFAULT")|text }}){% endset %}
IF {{ lacks("REFERENCES", 16, contract_id, user) }}
    GRANT REFERENCES ON CONTRACT::{{ (contract or "DEFAULT")|name }} TO {{ user|name }};
{{ see_message_types(user, queue, contract) }}
{{ join_role("ssbroker_sender", user) }}
{{ join_role("ssbroker_consumer", user) }}
{% endmacro %}

{# What a receiver needs beside the ownership of its service. `senders_queue` is none unless it is in the same database.
   A batch can use it only once. #}
{% macro receiver_grants(user, queue, senders_queue, contract=none) %}
{{ grant_on_queue(["RECEIVE"], queue, user) }}
{{ see_message_types(user, queue, contract) }}
{% if senders_queue %}
-- Shows the sender's dialogs, but no message. That tells a request or a shared dialog even without ssbroker's procedures.
IF OBJECT_ID({{ senders_queue|queue|text }}, N'SQ') IS NOT NULL
BEGIN
{{ grant_on_queue(["VIEW DEFINITION"], senders_queue, user) }}
END;
{% endif %}
{{ join_role("ssbroker_consumer", user) }}
{{ join_role("ssbroker_sender", user) }}
{% endmacro %}

{# What the activator needs to watch a queue, whichever login receives its messages. #}
{% macro activator_grants(user, queue) %}
-- With RECEIVE, the role shows the queue's dead letters, retries and jobs. The activator launches a handler when one is due.
{{ grant_on_queue(["RECEIVE", "SELECT"], queue, user) }}
{{ join_role("ssbroker_consumer", user) }}
{{ grant_on_database("VIEW DEFINITION", user) }}
{{ grant_on_database("VIEW DATABASE STATE", user) }}
{% endmacro %}

{% macro allow_reenable(queue, user) %}
-- With ALTER on this queue, the activator can enable it again (`reenable`). The permission also lets the login disable the queue and
-- change its other settings, including its activation, which can run a procedure as the queue's owner.
{{ grant_on_queue(["ALTER"], queue, user) }}
{% endmacro %}

{% macro master_key() %}
IF NOT EXISTS (SELECT 1 FROM sys.symmetric_keys WHERE name = N'##MS_DatabaseMasterKey##')
    CREATE MASTER KEY ENCRYPTION BY PASSWORD = N'$(MasterKeyPassword)';
GO
{% endmacro %}

{# With `deferred`, a renewed certificate stays inactive while the user has one that works. #}
{% macro new_certificate(certificate, owner, expires, deferred) %}
IF NOT EXISTS (SELECT 1 FROM sys.certificates WHERE name = {{ certificate|text }})
{% if deferred %}
    AND EXISTS (SELECT 1 FROM sys.certificates WHERE principal_id = USER_ID({{ owner|text }}) AND pvt_key_encryption_type = 'MK'
        AND is_active_for_begin_dialog = 1 AND expiry_date > GETUTCDATE())
BEGIN
    CREATE CERTIFICATE {{ certificate|name }} AUTHORIZATION {{ owner|name }}
        WITH SUBJECT = {{ certificate|text }}, EXPIRY_DATE = {{ expires|text }} ACTIVE FOR BEGIN_DIALOG = OFF;
    PRINT N'New dialogs still use the old certificate. Run dialog-trust --side to on the other server, and then dialog-trust --side from here.';
END;
IF NOT EXISTS (SELECT 1 FROM sys.certificates WHERE name = {{ certificate|text }})
{% endif %}
    CREATE CERTIFICATE {{ certificate|name }} AUTHORIZATION {{ owner|name }}
        WITH SUBJECT = {{ certificate|text }}{% if expires %}, EXPIRY_DATE = {{ expires|text }}{% endif %};
GO
IF EXISTS (SELECT 1 FROM sys.certificates WHERE name = {{ certificate|text }}
    AND (principal_id <> USER_ID({{ owner|text }}) OR pvt_key_encryption_type = 'NA'))
    {{ fail("The certificate " ~ certificate ~ " exists, but has another owner or no private key. Give --expires another date, which changes the name.") }}
IF EXISTS (SELECT 1 FROM sys.certificates WHERE name = {{ certificate|text }} AND expiry_date <= GETUTCDATE())
    {{ fail("The certificate " ~ certificate ~ " has expired. To renew it, print this script again with a later --expires.") }}
GO
{% endmacro %}

{% macro fail(message) %}THROW 50000, {{ message|replace("%", "%%")|text }}, 1;{% endmacro %}

{# Imports the certificate in @certificate. It is known by its thumbprint, so a renewed one is added beside the old one. #}
{% macro import_certificate(certificate, owner) %}
DECLARE @thumbprint varbinary(20) = HASHBYTES('SHA1', @certificate), @name sysname = {{ certificate|text }}, @import nvarchar(max);
IF EXISTS (SELECT 1 FROM sys.certificates WHERE thumbprint = @thumbprint AND principal_id <> USER_ID({{ owner|text }}))
    {{ fail("The certificate for " ~ owner ~ " belongs to another user of this database. Pass the one that the other side has printed.") }}
IF NOT EXISTS (SELECT 1 FROM sys.certificates WHERE thumbprint = @thumbprint)
BEGIN
    IF CERT_ID(@name) IS NOT NULL SET @name = LEFT(@name, 119) + N'_' + CONVERT(nvarchar(8), SUBSTRING(@thumbprint, 1, 4), 2);
    SET @import = N'CREATE CERTIFICATE ' + QUOTENAME(@name) + {{ (" AUTHORIZATION " ~ owner|name|plain ~ " FROM BINARY = ")|text }}
        + CONVERT(nvarchar(max), @certificate, 1);
    EXEC (@import);
END;
IF EXISTS (SELECT 1 FROM sys.certificates WHERE thumbprint = @thumbprint AND expiry_date <= GETUTCDATE())
    {{ fail("The certificate for " ~ owner ~ " has expired. Renew it on the other side with a later --expires, and pass the new one.") }}
GO
{% endmacro %}

{% macro other_certificate(certificate, owner) %}
DECLARE @text nvarchar(max) = LTRIM(RTRIM(N'$(OtherCertificate)')), @certificate varbinary(max);
IF @text COLLATE Latin1_General_BIN2 NOT LIKE N'0x_%' OR @text COLLATE Latin1_General_BIN2 LIKE N'0x%[^0-9A-Fa-f]%' OR LEN(@text) % 2 = 1
    {{ fail("OtherCertificate is not a certificate. Set it to the text (0x3082..) that the other side has printed.") }}
SET @certificate = CONVERT(varbinary(max), @text, 1);
{{ import_certificate(certificate, owner) }}
{% endmacro %}

{% macro show_certificate(certificate) %}
-- The certificate without its private key, for the other server.
SELECT CONVERT(nvarchar(max), CERTENCODED(certificate_id), 1) AS certificate
FROM sys.certificates WHERE name = {{ certificate|text }};
GO
{% endmacro %}

{# These columns of sys.routes have a binary collation, but the case of an address or a broker's id means nothing. #}
{% macro matches(column, value) -%}
ISNULL({{ column|word }}, N'') COLLATE Latin1_General_CI_AS = {{ (value or "")|text }}
{%- endmacro %}

{% macro is_at(location) -%}
{{ matches("address", location.address) }}
            AND {{ matches("mirror_address", location.mirror) }}
            AND {{ matches("broker_instance", location.broker) }}
{%- endmacro %}

{# An expression for the text of a variable as one word for a POSIX shell, in quotes unless it needs none. #}
{% macro shell_word(variable) -%}
CASE WHEN {{ variable|word }} COLLATE Latin1_General_BIN2 LIKE N'%[^-A-Za-z0-9_./:]%'
        THEN N'''' + REPLACE({{ variable|word }}, N'''', N'''' + NCHAR(92) + N'''''') + N'''' ELSE {{ variable|word }} END
{%- endmacro %}

{# Makes the senders of this database follow the routes to @service. It needs the variables of the macro `route`. #}
{% macro retire_idle_dialogs() %}
-- A dialog stays with the broker that has acknowledged it, so the idle dialogs of senders are retired if that broker may be gone.
IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0 AND @report <> N''
    SET @report += CONCAT(N'Senders keep their open dialogs. If their broker is gone, run as a member of db_owner: ssbroker reroute ',
        {{ shell_word("@service") }}, NCHAR(10));
{% include "pooled" %}

DECLARE @handle uniqueidentifier, @is_stale bit, @retired int = 0, @left int = 0;
DECLARE pooled_dialogs CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
    SELECT handle, is_stale FROM (
        SELECT p.handle, p.lane, CASE WHEN EXISTS (
            SELECT 1 FROM sys.routes AS r WHERE r.remote_service_name = @service AND (r.broker_instance IS NULL AND @has_new_address = 0
                OR TRY_CAST(r.broker_instance AS uniqueidentifier) = TRY_CAST(p.broker AS uniqueidentifier))) THEN 0 ELSE 1 END AS is_stale
        FROM @pooled AS p WHERE p.broker IS NOT NULL AND ISNULL(p.is_retired, 0) = 0 AND ISNULL(p.names_broker, 0) = 0
    -- New dialogs also give an added server its share of the messages without a key.
    ) AS d WHERE is_stale = 1 OR lane <= -10 AND @has_new_address = 1;
OPEN pooled_dialogs;
WHILE 1 = 1
BEGIN
    FETCH NEXT FROM pooled_dialogs INTO @handle, @is_stale;
    IF @@FETCH_STATUS <> 0 BREAK;
{% set resends = false %}
{% include "retire" %}

    IF @outcome = 'retired' SET @retired += 1;
    ELSE IF @outcome <> 'over' AND @is_stale = 1 SET @left += 1;
END;
DEALLOCATE pooled_dialogs;
IF @retired > 0 SET @report += CONCAT(N'Idle dialogs of senders that were retired: ', @retired, N'.', NCHAR(10));
IF @left > 0
    SET @report += CONCAT(N'Dialogs of senders that are still in use: ', @left,
        N'. If their broker is gone, their messages wait until you run: ssbroker reroute ',
        {{ shell_word("@service") }}, NCHAR(10));
{% endmacro %}

{# The script's own routes are named after the service, with a number. It removes those that are not wanted, and reports all others. #}
{% macro route(service, locations, has_senders=false) %}
{% set prefix = service ~ " " %}
{% set is_own %}name = {{ prefix|text }} + CONVERT(nvarchar(10), TRY_CAST(SUBSTRING(name, DATALENGTH({{ prefix|text }}) / 2 + 1, 128) AS int)){% endset %}
DECLARE @drop nvarchar(max) = N'', @report nvarchar(max) = N'';
{% call append_rows("report") %}
    SELECT CASE WHEN {{ is_own }}
            THEN N'Removed the route ' + QUOTENAME(name) + N', which the topology no longer has.'
            ELSE N'Kept the route ' + QUOTENAME(name) + N', which the topology does not have. Dialogs can still take it; drop it if its server is gone.'
        END + NCHAR(10)
    FROM sys.routes WHERE remote_service_name = {{ service|text }}
{% for location in locations %}
        AND NOT ({{ is_at(location) }})
{% endfor %}
;
{% endcall %}
{% call append_rows("drop") %}
    SELECT N'DROP ROUTE ' + QUOTENAME(name) + N';'
    FROM sys.routes WHERE remote_service_name = {{ service|text }} AND {{ is_own }}
{% for location in locations %}
        AND NOT (name = {{ (prefix ~ loop.index)|text }} AND {{ is_at(location) }})
{% endfor %}
;
{% endcall %}
{% if has_senders %}
DECLARE @service nvarchar(256) = {{ service|text }}, @has_new_address bit = 0;
{% for location in locations %}
IF NOT EXISTS (SELECT 1 FROM sys.routes WHERE remote_service_name = @service AND {{ matches("address", location.address) }})
    SET @has_new_address = 1;
{% endfor %}
{% endif %}
SET XACT_ABORT ON;
BEGIN TRANSACTION;
EXEC (@drop);
{% for location in locations %}
IF NOT EXISTS (SELECT 1 FROM sys.routes WHERE name = {{ (prefix ~ loop.index)|text }} AND remote_service_name = {{ service|text }})
    CREATE ROUTE {{ (prefix ~ loop.index)|name }} WITH SERVICE_NAME = {{ service|text }},
{% if location.broker %}
        BROKER_INSTANCE = {{ location.broker|text }},
{% endif %}
{% if location.mirror %}
        MIRROR_ADDRESS = {{ location.mirror|text }},
{% endif %}
        ADDRESS = {{ location.address|text }};
{% endfor %}
COMMIT TRANSACTION;
{% if has_senders %}
{{ retire_idle_dialogs() }}
{% endif %}
{% if not locations|rejectattr("broker")|list %}
SET @report += ISNULL((SELECT CONCAT(N'Open dialogs with a broker that the topology does not have: ', COUNT(*),
    N'. Without a route, their messages wait in sys.transmission_queue; run ssbroker doctor.')
FROM sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = {{ service|text }} AND state <> 'CD'
    AND TRY_CAST(far_broker_instance AS uniqueidentifier) NOT IN ({% for location in locations %}{{ location.broker|text }}{% if not loop.last %}, {% endif %}{% endfor %})
{% if has_senders %}
    AND conversation_handle NOT IN (SELECT handle FROM @pooled)
{% endif %}
HAVING COUNT(*) > 0), N'');
{% endif %}
IF @report <> N'' PRINT @report;
GO
{% endmacro %}
