{% from "shared" import check_logins, in_database, limit_waits, restore_settings, user %}
-- Message types, contract, queues and services. What exists stays as it is.
--
-- Needs CREATE MESSAGE TYPE, CREATE CONTRACT, CREATE QUEUE and CREATE SERVICE, and with owners of services ALTER ANY USER.
-- Names of message types, contracts and services compare byte by byte, on both sides.
{% macro language(database) %}
{{ in_database(database) }}
{% for message in messages + replies %}
IF NOT EXISTS (SELECT 1 FROM sys.service_message_types WHERE name = {{ message|text }})
    CREATE MESSAGE TYPE {{ message|name }} VALIDATION = NONE;
{% endfor %}
{% if messages or replies %}
GO
{% endif %}
{% if contract %}
IF NOT EXISTS (SELECT 1 FROM sys.service_contracts WHERE name = {{ contract|text }})
    CREATE CONTRACT {{ contract|name }} (
{% for message in messages %}
        {{ message|name }} SENT BY {% if message in replies %}ANY{% else %}INITIATOR{% endif %}{% if not loop.last or replies|reject("in", messages)|list %},{% endif %}

{% endfor %}
{% for reply in replies|reject("in", messages) %}
        {{ reply|name }} SENT BY TARGET{% if not loop.last %},{% endif %}

{% endfor %}
    );
GO
{% endif %}
{% endmacro %}
{% macro service(side, takes) %}
{% if side.user %}
{{ user(side.user, side.login) }}
GO
{% endif %}
IF OBJECT_ID({{ side.queue|queue|text }}, N'SQ') IS NULL
    CREATE QUEUE {{ side.queue|queue }};
GO
IF NOT EXISTS (SELECT 1 FROM sys.services WHERE name = {{ side.service|text }})
    CREATE SERVICE {{ side.service|name }}{% if side.user %} AUTHORIZATION {{ side.user|name }}{% endif %} ON QUEUE {{ side.queue|queue }}{% if takes %} ({{ (contract or "DEFAULT")|name }}){% endif %};
GO
{% endmacro %}
{{ limit_waits() }}
{{ check_logins(([from] if at_from else []) + ([to] if at_to else [])) }}
{% if at_from %}
{{ language(from.database) }}
-- Begins conversations, so it names no contract.
{{ service(from, false) }}
{% endif %}
{% if at_to %}
{% if not (at_from and one_database) %}
{{ language(to.database) }}
{% endif %}
{{ service(to, true) }}
{% endif %}
{{ restore_settings() }}
