{% from "shared" import in_database, user, owner, master_key, new_certificate, import_certificate, show_certificate %}
{% from "shared" import check_logins, grant_send, limit_waits, restore_settings %}
{% set from_certificate = from.user ~ "Certificate" ~ (expires or "") %}
{% set to_certificate = to.user ~ "Certificate" ~ (expires or "") %}
-- Dialog security: keys, users and certificates, so that each side knows the other.
--
-- Needs CONTROL on the databases. $(MasterKeyPassword) comes from the environment or from :setvar and is used where a
-- database has no master key; keep it, restoring the database elsewhere needs it. Begin dialogs WITH ENCRYPTION = ON.
-- To renew the certificates, print this script again with a later --expires.
{% macro own(side, certificate, with_certificate, deferred) %}
{{ in_database(side.database) }}
{{ master_key() }}
{{ user(side.user, side.login) }}
GO
{{ owner(side.service, side.user) }}
GO
{% if with_certificate %}
{{ new_certificate(certificate, side.user, expires, deferred) }}
{% endif %}
{% endmacro %}
{% macro copied(certificate, owner, source) %}
DECLARE @certificate varbinary(max);
EXEC {{ source|name }}.sys.sp_executesql
    N'SELECT @certificate = CERTENCODED(certificate_id) FROM sys.certificates WHERE name = @name',
    N'@name sysname, @certificate varbinary(max) OUTPUT', {{ certificate|text }}, @certificate OUTPUT;
{{ import_certificate(certificate, owner) }}
{% endmacro %}
{{ limit_waits() }}
{{ check_logins(([from] if at_from else []) + ([to] if at_to else [])) }}
{% if at_from %}
{{ own(from, from_certificate, not anonymous, not one_server) }}
{% if not one_server and not anonymous %}
{{ show_certificate(from_certificate) }}
{% endif %}
{% endif %}
{% if at_to %}
{{ own(to, to_certificate, true, false) }}
{% if not one_server %}
{{ show_certificate(to_certificate) }}
{% endif %}
{% endif %}
{% if one_server %}
-- The target knows the initiator, and lets it send.
{% if anonymous %}
{{ grant_send(to.service, "public") }}
GO
{% else %}
{{ user(from.user, none) }}
GO
-- Before the certificate is here: what waits is refused for good when its sender is known and may not send.
{{ grant_send(to.service, from.user) }}
GO
{{ copied(from_certificate, from.user, from.database) }}
{% endif %}
-- The initiator knows the target.
{{ in_database(from.database) }}
{{ user(to.user, none) }}
GO
{{ copied(to_certificate, to.user, to.database) }}
{% include "binding" %}

{% endif %}
{{ restore_settings() }}
