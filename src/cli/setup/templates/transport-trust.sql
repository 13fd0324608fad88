{% from "shared" import check_logins, user, other_certificate, fail %}
-- Lets another server connect to the endpoint.
--
{% if peer_is_windows %}
-- Needs sysadmin. The other server runs as this Windows account; as a service of the system it is DOMAIN\host$.
USE master;
GO
IF NOT EXISTS (SELECT 1 FROM sys.server_principals WHERE name = {{ peer|text }})
    CREATE LOGIN {{ peer|name }} FROM WINDOWS;
GO
{% else %}
{% set certificate = peer ~ "TransportCertificate" ~ (expires or "") %}
-- Needs sysadmin. Put the certificate that transport-security has printed on the other server into $(OtherCertificate), in the
-- environment or with -v.
USE master;
GO
DECLARE @statement nvarchar(max);
IF NOT EXISTS (SELECT 1 FROM sys.server_principals WHERE name = {{ peer|text }})
BEGIN
    -- The login stands for the other server. Nobody types its password, so nobody has to know it.
    SET @statement = {{ ("CREATE LOGIN " ~ peer|name|plain ~ " WITH PASSWORD = ")|text }}
        + QUOTENAME(CONVERT(nvarchar(36), NEWID()) + N'aA#' + CONVERT(nvarchar(36), NEWID()), N'''');
    EXEC (@statement);
END;
GO
{{ check_logins([{"user": peer, "login": peer}]) }}
{{ user(peer, peer) }}
GO
{{ other_certificate(certificate, peer) }}
{% endif %}
DECLARE @statement nvarchar(max) = (
    SELECT N'GRANT CONNECT ON ENDPOINT::' + QUOTENAME(name) + {{ (" TO " ~ peer|name|plain)|text }}
    FROM sys.service_broker_endpoints
);
IF @statement IS NULL
    {{ fail("This server has no Service Broker endpoint. Run transport-security here, and then this script again.") }}
EXEC (@statement);
GO
SET NOEXEC OFF;
GO
