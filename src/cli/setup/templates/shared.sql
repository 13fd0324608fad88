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

{% macro new_certificate(certificate, owner, expires) %}
IF NOT EXISTS (SELECT 1 FROM sys.certificates WHERE name = {{ certificate|text }})
    CREATE CERTIFICATE {{ certificate|name }} AUTHORIZATION {{ owner|name }}
        WITH SUBJECT = {{ certificate|text }}{% if expires %}, EXPIRY_DATE = {{ expires|text }}{% endif %};
GO
{% endmacro %}

{% macro show_certificate(certificate) %}
-- The certificate without its private key, for the other server.
SELECT CONVERT(nvarchar(max), CERTENCODED(certificate_id), 1) AS certificate
FROM sys.certificates WHERE name = {{ certificate|text }};
GO
{% endmacro %}

{% macro route(service, locations) %}
{% for location in locations %}
{% set title = service ~ " " ~ loop.index %}
{% for verb in ["CREATE", "ALTER"] %}
{% if verb == "CREATE" %}
IF NOT EXISTS (SELECT 1 FROM sys.routes WHERE name = {{ title|text }})
    CREATE ROUTE {{ title|name }} WITH SERVICE_NAME = {{ service|text }},
{% else %}
ELSE
    ALTER ROUTE {{ title|name }} WITH SERVICE_NAME = {{ service|text }},
{% endif %}
{% if location.broker %}
        BROKER_INSTANCE = {{ location.broker|text }},
{% endif %}
{% if location.mirror %}
        MIRROR_ADDRESS = {{ location.mirror|text }},
{% endif %}
        ADDRESS = {{ location.address|text }};
{% endfor %}
GO
{% endfor %}
{% endmacro %}
