{# The first lines of the script, for the person who reviews it. #}
{% if app.is_existing %}
-- The database objects with which the activator serves an existing queue. Run this script as a member of db_owner.
-- It can be run again. It changes no setting of that queue or its services, and prints the changes that it recommends.
{% else %}
-- The database objects for activator.toml. Run this script as a member of db_owner. It can be run again.
{% endif %}
--
-- This application's own statements begin at line {{ own_line }}. They create:
{% if app.owns_queue %}
--   the service {{ app.service|name }} on the queue {{ app.queue|queue }}, which gets the messages;
--   the service {{ app.client|name }} on the queue {{ app.client_queue|queue }}, which sends them and gets the replies;
{% endif %}
{% if app.notification_queue %}
--   the service {{ app.notifications|name }} on the queue {{ app.notification_queue|queue }},
--     on which the activator listens;
{% endif %}
{% if app.login %}
--   the user {{ app.login|name }} for the activator, with its grants;
{% endif %}
{% if app.worker_login %}
--   the user {{ app.worker_login|name }} for the worker, with its grants;
{% endif %}
{% if app.sender_login %}
--   the user {{ app.sender_login|name }} for the sender, with its grants;
{% elif app.owns_queue and (app.login or app.worker_login) %}
--   the user {{ app.client_owner|name }}, who has no login and owns the sending service;
{% endif %}
--   the event notifications of
{%- for queue in queues %} {{ queue|queue }}{% if not loop.last %},{% endif %}{% endfor %}.
--
{% if has_tables %}
-- The rest is the same for every application of this release, unless --minimal, --queue or --watch selects other
-- objects.
-- Lines {{ first_table_line }} to {{ last_table_line }} create ssbroker's own tables, procedures and roles.
-- The tables and procedures have schemas of their own.
{% if has_pump_user %}
-- They also create the user ssbroker_pump, who has no login and is a member of db_owner.
-- Some procedures run as that user.
{% else %}
-- They add no user to db_owner.
{% endif %}
{% else %}
-- The script installs none of ssbroker's own objects.
{% endif %}
-- The script begins with checks of the database
{%- if app.enables_broker %}, and enables Service Broker if that is disabled{% endif %}.
