{% from "shared" import grant_send, in_database, user, other_certificate %}
-- Dialog security between two servers, second step: takes the certificate that dialog-security has printed on the other server.
--
-- Needs CONTROL on the database. Put the certificate (0x3082..) into $(OtherCertificate), in the environment or with -v. Take it
-- from a source you trust: whoever has its private key can act as this user. When you renew certificates, run --side to first.
{% if at_from %}
{{ in_database(from.database) }}
{{ user(to.user, none) }}
GO
{{ other_certificate(to.user ~ "Certificate" ~ (expires or ""), to.user) }}
{% include "binding" %}
-- A renewed certificate of this side has waited until the other side knows it.
DECLARE @renewed sysname = (
    SELECT TOP (1) CASE WHEN is_active_for_begin_dialog = 0 THEN name END FROM sys.certificates
    WHERE principal_id = USER_ID({{ from.user|text }}) AND pvt_key_encryption_type = 'MK' ORDER BY expiry_date DESC
);
IF @renewed IN ({{ (from.user ~ "Certificate")|text }}, {{ (from.user ~ "Certificate")|text }} + RIGHT(@renewed, 8)) AND EXISTS (
    SELECT 1 FROM sys.certificates WHERE principal_id = USER_ID({{ from.user|text }}) AND is_active_for_begin_dialog = 1
)
BEGIN
    DECLARE @activate nvarchar(max) = N'ALTER CERTIFICATE ' + QUOTENAME(@renewed) + N' WITH ACTIVE FOR BEGIN_DIALOG = ON';
    EXEC (@activate);
    PRINT N'New dialogs now use the certificate ' + QUOTENAME(@renewed) + N'.';
END;
GO
{% else %}
{{ in_database(to.database) }}
{% if anonymous %}
{{ grant_send(to.service, "public") }}
GO
{% else %}
{{ user(from.user, none) }}
GO
-- Before the certificate is here: what waits is refused for good when its sender is known and may not send.
{{ grant_send(to.service, from.user) }}
GO
{{ other_certificate(from.user ~ "Certificate" ~ (expires or ""), from.user) }}
{% endif %}
{% endif %}
