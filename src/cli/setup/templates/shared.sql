{# What several scripts say the same way. Every value is written as a name or as a text. #}
{% macro in_database(database) %}
{% if database %}
USE {{ database|name }};
GO
{% endif %}
{% endmacro %}

{% macro user(name, login) %}
IF NOT EXISTS (SELECT 1 FROM sys.database_principals WHERE name = {{ name|text }})
{% if login %}
    CREATE USER {{ name|name }} FOR LOGIN {{ login|name }};
{% else %}
    CREATE USER {{ name|name }} WITHOUT LOGIN;
{% endif %}
{% endmacro %}

{# Declares a variable, so a batch can use it only once. #}
{% macro owner(service, user) %}
IF EXISTS (SELECT 1 FROM sys.services WHERE name = {{ service|text }} AND principal_id <> USER_ID({{ user|text }}))
BEGIN
    -- Changing the owner drops the permissions on the service, so SEND is granted again.
    DECLARE @senders nvarchar(max) = N'';
    SELECT @senders += CASE p.state WHEN 'D' THEN N'DENY' ELSE N'GRANT' END + N' SEND ON SERVICE::' + {{ service|name|text }}
        + N' TO ' + QUOTENAME(USER_NAME(p.grantee_principal_id)) + N';'
    FROM sys.database_permissions AS p JOIN sys.services AS s ON s.service_id = p.major_id
    WHERE p.class = 17 AND p.type = 'SN' AND s.name = {{ service|text }} AND p.grantee_principal_id <> USER_ID({{ user|text }});
    ALTER AUTHORIZATION ON SERVICE::{{ service|name }} TO {{ user|name }};
    EXEC (@senders);
END;
{% endmacro %}

{% macro master_key() %}
IF NOT EXISTS (SELECT 1 FROM sys.symmetric_keys WHERE name = N'##MS_DatabaseMasterKey##')
    CREATE MASTER KEY ENCRYPTION BY PASSWORD = N'$(MasterKeyPassword)';
GO
{% endmacro %}

{# With `deferred`, a renewed certificate stays inactive while the user has one that works. #}
{% macro new_certificate(certificate, owner, expires, deferred) %}
IF NOT EXISTS (SELECT 1 FROM sys.certificates WHERE name = {{ certificate|text }})
{% if deferred and expires %}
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

{% macro is_at(location) %}address = {{ location.address|text }} AND ISNULL(mirror_address, N'') = {{ (location.mirror or "")|text }} AND ISNULL(broker_instance, N'') = {{ (location.broker or "")|text }}{% endmacro %}

{# The script's own routes are named after the service, with a number. It removes those that are not wanted, and reports all others. #}
{% macro route(service, locations) %}
{% set prefix = service ~ " " %}
{% set is_own %}name = {{ prefix|text }} + CONVERT(nvarchar(10), TRY_CAST(SUBSTRING(name, DATALENGTH({{ prefix|text }}) / 2 + 1, 128) AS int)){% endset %}
DECLARE @drop nvarchar(max) = N'', @report nvarchar(max) = N'';
SELECT @report += CASE WHEN {{ is_own }}
        THEN N'Removed the route ' + QUOTENAME(name) + N', which the topology no longer has.'
        ELSE N'Kept the route ' + QUOTENAME(name) + N', which the topology does not have. Dialogs can still take it; drop it if its server is gone.'
    END + NCHAR(10)
FROM sys.routes WHERE remote_service_name = {{ service|text }}
{% for location in locations %}
    AND NOT ({{ is_at(location) }})
{% endfor %}
;
SELECT @drop += N'DROP ROUTE ' + QUOTENAME(name) + N';'
FROM sys.routes WHERE remote_service_name = {{ service|text }} AND {{ is_own }}
{% for location in locations %}
    AND NOT (name = {{ (prefix ~ loop.index)|text }} AND {{ is_at(location) }})
{% endfor %}
;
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
{% if not locations|rejectattr("broker")|list %}
SELECT @report += CONCAT(N'Open dialogs with a broker that the topology does not have: ', COUNT(*),
    N'. Without a route, their messages wait in sys.transmission_queue; run ssbroker doctor.')
FROM sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = {{ service|text }} AND state <> 'CD'
    AND TRY_CAST(far_broker_instance AS uniqueidentifier) NOT IN ({% for location in locations %}{{ location.broker|text }}{% if not loop.last %}, {% endif %}{% endfor %})
HAVING COUNT(*) > 0;
{% endif %}
IF @report <> N'' PRINT @report;
GO
{% endmacro %}
