{% from "shared" import master_key, new_certificate, show_certificate, fail %}
{% set certificate = instance ~ "TransportCertificate" ~ (expires or "") %}
-- Transport security: the endpoint that other servers connect to. A server has one, and an existing one keeps its port.
--
-- Needs sysadmin, or CREATE ENDPOINT and CONTROL on master.{% if not peer_is_windows %} $(MasterKeyPassword) is used where master has no master key.{% endif %}

USE master;
GO
{% if peer_is_windows %}
IF NOT EXISTS (SELECT 1 FROM sys.service_broker_endpoints)
    CREATE ENDPOINT [ServiceBroker] STATE = STARTED
        AS TCP (LISTENER_PORT = {{ port }})
        FOR SERVICE_BROKER (AUTHENTICATION = WINDOWS NEGOTIATE, ENCRYPTION = REQUIRED ALGORITHM AES);
GO
{% else %}
{% if switch %}
IF NOT EXISTS (SELECT 1 FROM sys.certificates WHERE name = {{ certificate|text }})
    {{ fail("The certificate " ~ certificate ~ " does not exist. Run this script without --switch first, and transport-trust on the other servers.") }}
GO
{% else %}
{{ master_key() }}
{{ new_certificate(certificate, "dbo", expires, false) }}
{% endif %}
IF NOT EXISTS (SELECT 1 FROM sys.service_broker_endpoints)
    CREATE ENDPOINT [ServiceBroker] STATE = STARTED
        AS TCP (LISTENER_PORT = {{ port }})
        FOR SERVICE_BROKER (AUTHENTICATION = CERTIFICATE {{ certificate|name }}, ENCRYPTION = REQUIRED ALGORITHM AES);
GO
-- Other servers reject a certificate that they do not know, so a renewed one is used only with --switch, or once the old one has expired.
DECLARE @switch bit = {% if switch %}1{% else %}0{% endif %}, @statement nvarchar(max);
SELECT @statement = N'ALTER ENDPOINT ' + QUOTENAME(e.name)
        + {{ (" FOR SERVICE_BROKER (AUTHENTICATION = CERTIFICATE " ~ certificate|name|plain ~ ")")|text }},
    @switch = CASE WHEN c.expiry_date <= GETUTCDATE() THEN 1 ELSE @switch END
FROM sys.service_broker_endpoints AS e LEFT JOIN sys.certificates AS c ON c.certificate_id = e.certificate_id
WHERE e.certificate_id <> CERT_ID({{ certificate|text }});
IF @statement IS NOT NULL AND @switch = 1
BEGIN
    EXEC (@statement);
    PRINT {{ ("The endpoint now uses the certificate " ~ certificate ~ ". Each other server needs it from transport-trust.")|text }};
END
ELSE IF @statement IS NOT NULL
    PRINT {{ ("The endpoint does not use the certificate " ~ certificate ~ " yet. Run transport-trust with it on each other server, and then this script with --switch.")|text }};
GO
{{ show_certificate(certificate) }}
{% endif %}
