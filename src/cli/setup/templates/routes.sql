{% from "shared" import in_database, route %}
-- Routes between servers. Services of one server need none.
--
-- Needs CREATE ROUTE and ALTER ANY ROUTE. With several servers for one service each new conversation goes to one of them, and
-- stays there; that needs the broker guid of each. A mirror address is used while its partner does not answer.
-- Routes that an earlier run created, and that the topology no longer has, are removed. Run by a member of db_owner, the script then
-- retires the idle dialogs of senders, so that their next messages follow the new routes.
{% if at_from %}
{{ in_database(from.database) }}
{{ route(to.service, to.brokers, true) }}
{% endif %}
{% if at_to and from.brokers %}
-- The way back: without it messages arrive and are sent again for ever.
{{ in_database(to.database) }}
{{ route(from.service, from.brokers) }}
{% endif %}
