//! A snapshot with the queries that several checks share.

use super::finding::Subject;
use super::fix::{self, Fix};
use super::routing::{Host, RouteEnd, RouteExplanation, Wanted, explain};
use super::watching::Watcher;
use crate::client::inspect::snapshot::read::services_part;
use crate::client::inspect::snapshot::{
    Contents, Conversations, Database, FIRST_USER_ID, Monitor, Permission, PumpDialogs, Queue, Route,
    Service, Snapshot,
};
use crate::printable::shell_word;

/// The contract of event notifications.
pub(super) const EVENT_CONTRACT: &str =
    "http://schemas.microsoft.com/SQL/Notifications/PostEventNotification";
/// `execute_as_principal_id` of EXECUTE AS OWNER.
pub(super) const OWNER: i32 = -2;
/// `SERVERPROPERTY('EngineEdition')` of Azure SQL Managed Instance.
const MANAGED_INSTANCE: i32 = 8;
/// `principal_id` of dbo.
pub(super) const DBO: i32 = 1;

/// A snapshot, and the two services that the user asks about.
pub(super) struct Facts<'a> {
    pub(super) seen: &'a Snapshot,
    /// The database the snapshot was taken in.
    pub(super) here: Database,
    /// The pairs of services that have dialogs, and the pair that the user asks about.
    pub(super) pairs: Vec<Pair<'a>>,
    /// The activator that runs the checks, if the snapshot is of a queue that it watches.
    pub(super) watcher: Option<&'a Watcher<'a>>,
}

/// An initiating service of this database and its target. The pair has dialogs, or the user asks about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Pair<'a> {
    pub(super) from: &'a str,
    pub(super) to: &'a str,
    pub(super) contract: Option<&'a str>,
    /// The broker instance that the dialogs name or were routed to.
    pub(super) broker: Option<&'a str>,
}

impl<'a> Facts<'a> {
    pub(super) fn new(seen: &'a Snapshot, asked: Option<(&'a str, &'a str)>) -> Self {
        let here = seen.databases.iter().find(|database| database.name == seen.server.database);
        let mut facts =
            Self { seen, here: here.cloned().unwrap_or_default(), pairs: Vec::new(), watcher: None };
        facts.pairs = facts.find_pairs(asked);
        facts
    }

    fn find_pairs(&self, asked: Option<(&'a str, &'a str)>) -> Vec<Pair<'a>> {
        let open = self.seen.conversations.iter().filter(|it| it.is_initiator && it.state != "CD");
        // Nobody sends on a retired dialog, so it needs no route.
        let open = open.filter(|it| self.pump_dialogs(it).is_none_or(|pump| pump.retired < it.count));
        let open = open.filter_map(|it| {
            let from = &self.seen.services.iter().find(|service| service.id == it.service)?.name;
            let broker = it.far_broker.as_deref();
            Some(Pair { from, to: &it.far_service, contract: self.contract(it.contract), broker })
        });

        let held = self.seen.held.iter().map(|it| Pair {
            from: &it.from_service,
            to: &it.to_service,
            contract: Some(it.contract.as_str()),
            broker: it.to_broker.as_deref(),
        });
        let asked = asked.map(|(from, to)| Pair { from, to, contract: None, broker: None });

        let mut pairs: Vec<Pair<'a>> = Vec::new();
        for pair in open.chain(held).chain(asked) {
            // Skip event notifications, which have their own checks, and senders that are not in this database.
            let is_plain = pair.contract != Some(EVENT_CONTRACT);
            let is_ours = self.seen.services.iter().any(|service| service.name == pair.from);
            if is_plain && is_ours && !pairs.contains(&pair) {
                pairs.push(pair);
            }
        }
        pairs
    }

    /// Whether a pair stands only for a target's held replies or end, which begin no dialog.
    pub(super) fn is_reply(&self, pair: &Pair<'a>) -> bool {
        let Some(contract) = pair.contract else { return false };
        let has_side = |is_initiator: bool| {
            self.seen.conversations.iter().any(|it| {
                it.is_initiator == is_initiator
                    && it.far_service == pair.to
                    && self.service_name(it.service) == Some(pair.from)
                    && self.contract(it.contract) == pair.contract
            })
        };
        // The target's side may be gone, or beyond the conversations that were read.
        let is_target = || self.accepted(pair.from, |id| id == self.here.id).contains(&contract);
        !has_side(true) && (has_side(false) || is_target())
    }

    /// The pump's share of these conversations.
    fn pump_dialogs(&self, it: &Conversations) -> Option<&'a PumpDialogs> {
        self.seen.pump_dialogs.iter().filter(|_| it.is_initiator && it.state == "CO").find(|pump| {
            (pump.service, pump.contract, &pump.far_service, &pump.far_broker)
                == (it.service, it.contract, &it.far_service, &it.far_broker)
        })
    }

    /// Whether the pump or a pool of the library has dialogs to this service and broker instance.
    pub(super) fn has_pooled_dialogs(&self, service: &str, broker: &str) -> bool {
        self.conversations("CO").any(|it| {
            let is_pooled = it.is_initiator && it.in_pools > 0 || self.pump_dialogs(it).is_some();
            is_pooled && it.far_service == service && it.far_broker.as_deref() == Some(broker)
        })
    }

    /// Whether the dialogs of a pair belong to a broker instance that is neither here nor at the end of a route.
    pub(super) fn is_stranded(&self, pair: &Pair<'a>) -> bool {
        let all_end = |broker, end| self.way_to(pair.to, broker).choices.iter().all(|it| it.end == end);
        let has_moved = || all_end(pair.broker, RouteEnd::Waits(9750)) && all_end(None, RouteEnd::Leaves);
        pair.broker.is_some() && (all_end(pair.broker, RouteEnd::Waits(9795)) || has_moved())
    }

    /// Whether a dialog takes this route to another server, for its messages or for its acknowledgements. That is
    /// assumed if dialogs may be hidden from the login.
    pub(super) fn is_in_use(&self, route: &Route) -> bool {
        if !self.sees_all() {
            return true;
        }
        self.seen.conversations.iter().any(|it| {
            let broker = it.far_broker.as_deref();
            let way = self.way_to(&it.far_service, broker);
            // A dialog that has no broker yet may be waiting just because the server has no endpoint.
            let is_remote =
                broker.map_or(self.may_have_endpoint(), |broker| self.database_of(broker).is_none());
            is_remote
                && way
                    .choices
                    .iter()
                    .any(|it| it.end == RouteEnd::Leaves && it.routes.contains(&route.name.as_str()))
        })
    }

    /// Whether messages can leave the server, as far as the login sees.
    pub(super) fn may_have_endpoint(&self) -> bool {
        !self.seen.transports.is_empty()
            || !self.seen.server.sees_server_definitions
            || self.is_managed_instance()
    }

    /// Whether a service accepts a contract, so that dialogs can begin with it.
    pub(super) fn is_target(&self, service: &Service) -> bool {
        self.seen.offers.iter().any(|offer| offer.service == service.id)
    }

    /// Whether the login sees all definitions, so that an object missing from the snapshot does not exist.
    pub(super) fn sees_all(&self) -> bool {
        self.seen.server.sees_definitions
    }

    /// Whether the services of every database are listed.
    pub(super) fn sees_neighbours(&self) -> bool {
        let can_have_services = |it: &&Database| it.is_broker_enabled || it.is_accessible;
        let mut relevant =
            self.seen.databases.iter().filter(can_have_services).filter(|it| it.name != "model");
        self.seen.server.sees_server_definitions && relevant.all(|it| self.sees_services_in(it))
    }

    /// Whether the services of this database are listed.
    pub(super) fn sees_services_in(&self, database: &Database) -> bool {
        let part = services_part(&database.name);
        let is_read = !self.seen.unread.iter().any(|it| it.part == part || it.part == "elsewhere");
        let sees_other = self.seen.server.sees_server_definitions && database.is_accessible && is_read;
        self.sees_all() && (database.id == self.here.id || sees_other)
    }

    pub(super) fn is_managed_instance(&self) -> bool {
        self.seen.server.engine_edition == MANAGED_INSTANCE
    }

    /// Whether the database rejects writes without being set to READ_ONLY.
    pub(super) fn is_secondary(&self) -> bool {
        self.seen.server.is_read_only && !self.here.is_read_only
    }

    /// Describes the availability group of a database. The group that a Managed Instance runs internally does
    /// not count.
    pub(super) fn availability_group(&self, database: &Database) -> Option<String> {
        let groups = &self.seen.availability_groups;
        let group = groups.iter().find(|it| it.database == database.id && !self.is_managed_instance())?;
        let named = |name: &String| format!("availability group {name}");
        Some(group.name.as_ref().map_or_else(|| "an availability group".to_owned(), named))
    }

    /// Whether a database has a master key, usable or not. `None` if that cannot be seen.
    pub(super) fn has_master_key(&self, database: &str) -> Option<bool> {
        if self.database_named(database).is_some_and(|it| it.has_master_key) {
            return Some(true);
        }
        let is_visible = database == self.here.name && self.seen.server.is_owner;
        self.seen.master_keys.first().filter(|_| is_visible).map(|key| key.is_present)
    }

    /// Whether a database's owner is known not to be a login of this server.
    pub(super) fn lacks_owner(&self, database: &Database) -> bool {
        let is_mismatched =
            database.id == self.here.id && self.seen.ownership.iter().any(|it| it.is_mismatched);
        is_mismatched || (database.owner.is_none() && self.seen.server.sees_server_definitions)
    }

    pub(super) fn database_named(&self, name: &str) -> Option<&'a Database> {
        self.seen.databases.iter().find(|it| it.name == name)
    }

    /// The database of this server that has a service: the one with that broker, or else the first one in
    /// which the broker runs, or else any.
    pub(super) fn database_with(&self, service: &str, broker: Option<&str>) -> Option<&'a Database> {
        if let Some(broker) = broker {
            return self.database_of(broker);
        }
        let hosts = self.hosts(service).into_iter().filter(|host| host.has_service);
        self.database_named(hosts.min_by_key(|host| (!host.is_available, !host.is_home))?.database)
    }

    /// Statements that run in the snapshot's database.
    pub(super) fn sql(&self, statements: &str) -> Fix {
        fix::in_database(&self.here.name, statements)
    }

    /// Changes a queue: `ALTER QUEUE .. WITH settings`.
    pub(super) fn alter_queue(&self, queue: &Queue, settings: &str) -> Fix {
        self.sql(&self.alter_queue_statement(queue, settings))
    }

    /// That statement without USE. ALTER QUEUE may enable poison handling unless it states that setting, and five
    /// rollbacks would then stop the pump.
    pub(super) fn alter_queue_statement(&self, queue: &Queue, settings: &str) -> String {
        let is_of_pump = self.seen.pump_queue() == Some(queue);
        let poison = if is_of_pump { ", POISON_MESSAGE_HANDLING (STATUS = OFF)" } else { "" };
        format!("ALTER QUEUE {} WITH {settings}{poison};", queue.quoted())
    }

    pub(super) fn queues(&self) -> impl Iterator<Item = &'a Queue> {
        self.seen.queues.iter().filter(|queue| !queue.is_shipped)
    }

    pub(super) fn contents(&self, queue: &Queue) -> Contents {
        // A login that cannot read the queue of a watch still gets its counts.
        let of_watch = || {
            let it = self.seen.watch_queues.iter().find(|it| it.id == queue.id)?;
            let ready = it.ready?;
            Some(Contents {
                queue: it.id,
                seen: ready,
                ready,
                groups: it.groups,
                errors: it.errors,
                seconds: it.seconds,
                ..Contents::default()
            })
        };
        self.seen
            .contents
            .iter()
            .find(|it| it.queue == queue.id)
            .cloned()
            .or_else(of_watch)
            .unwrap_or_default()
    }

    pub(super) fn monitor(&self, queue: &Queue) -> Option<&'a Monitor> {
        self.seen.monitor(queue.id)
    }

    pub(super) fn services(&self) -> impl Iterator<Item = &'a Service> {
        self.seen.services.iter().filter(|service| service.id >= FIRST_USER_ID)
    }

    pub(super) fn services_on(&self, queue: i32) -> impl Iterator<Item = &'a Service> {
        self.seen.services.iter().filter(move |service| service.queue == queue)
    }

    pub(super) fn service_name(&self, id: i32) -> Option<&'a str> {
        self.seen.services.iter().find(|it| it.id == id).map(|it| it.name.as_str())
    }

    /// The queue of a service of this database.
    pub(super) fn queue_of(&self, service: &str) -> Option<&'a Queue> {
        self.seen.queue_of(self.seen.services.iter().find(|it| it.name == service)?.id)
    }

    pub(super) fn contract(&self, id: i32) -> Option<&'a str> {
        self.seen.contracts.iter().find(|contract| contract.id == id).map(|contract| contract.name.as_str())
    }

    pub(super) fn user(&self, id: i32) -> String {
        let found = self.seen.principals.iter().find(|it| it.id == id);
        found.map_or_else(|| format!("principal {id}"), |it| it.name.clone())
    }

    /// The contracts that services of this name accept, in the databases for whose id `database` returns true.
    pub(super) fn accepted(&self, service: &str, database: impl Fn(i32) -> bool) -> Vec<&'a str> {
        let here = self.seen.services.iter().filter(|it| it.name == service && database(self.here.id));
        let here = here.flat_map(|it| self.seen.offers.iter().filter(|offer| offer.service == it.id));
        let elsewhere =
            self.seen.elsewhere.iter().filter(|it| it.service == service && database(it.database));
        here.filter_map(|offer| self.contract(offer.contract))
            .chain(elsewhere.filter_map(|it| it.contract.as_deref()))
            .collect()
    }

    /// The names of all services on this server.
    pub(super) fn service_names(&self) -> impl Iterator<Item = &'a str> {
        let elsewhere = self.seen.elsewhere.iter().map(|it| it.service.as_str());
        self.seen.services.iter().map(|it| it.name.as_str()).chain(elsewhere)
    }

    /// The name of a service that differs from `name` only in case, unless a service matches exactly.
    pub(super) fn other_case(&self, name: &str) -> Option<&'a str> {
        if self.service_names().any(|it| it == name) {
            return None;
        }
        self.service_names().find(|it| it.to_lowercase() == name.to_lowercase())
    }

    /// The databases of the server as routing sees them.
    pub(super) fn hosts(&self, service: &str) -> Vec<Host<'a>> {
        let has = |id: i32| {
            let here = id == self.here.id && self.seen.services.iter().any(|it| it.name == service);
            here || self.seen.elsewhere.iter().any(|it| it.database == id && it.service == service)
        };
        let host = |it: &'a Database| Host {
            database: &it.name,
            broker: &it.broker,
            is_home: it.id == self.here.id,
            is_available: it.is_broker_enabled,
            has_service: has(it.id),
        };
        self.seen.databases.iter().map(host).collect()
    }

    /// Where new dialogs to a service go.
    pub(super) fn way_to(&self, service: &'a str, broker: Option<&'a str>) -> RouteExplanation<'a> {
        explain(&self.seen.routes, &self.hosts(service), Wanted { service, broker })
    }

    /// Whether a route of this database leads to another server.
    pub(super) fn has_remote_route(&self) -> bool {
        !self.seen.routes.iter().all(super::routing::is_local)
    }

    /// The database of this server that has this broker instance.
    pub(super) fn database_of(&self, broker: &str) -> Option<&'a Database> {
        self.seen.databases.iter().find(|it| it.broker.eq_ignore_ascii_case(broker))
    }

    /// Whether a user is granted a permission on any of the securables in `on`, each a class and an id. The grant can
    /// be direct or through a role. dbo and members of db_owner have every permission.
    pub(super) fn has_right(&self, user: i32, right: &str, on: &[(i32, i32)]) -> bool {
        let is_owner = self.roles(user).iter().any(|role| self.user(*role) == "db_owner");
        user == DBO || is_owner || self.permissions(user, right, on).iter().any(|it| it.state != "D")
    }

    /// A DENY that overrides the user's grants, even those of db_owner. It does not apply to dbo, or to the `owner` of
    /// the securable.
    pub(super) fn denial(
        &self,
        user: i32,
        right: &str,
        on: &[(i32, i32)],
        owner: i32,
    ) -> Option<&'a Permission> {
        if user == DBO || self.roles(user).contains(&owner) {
            return None;
        }
        self.permissions(user, right, on).into_iter().find(|it| it.state == "D")
    }

    /// The grants and denials of `right` and of CONTROL that apply to a user.
    fn permissions(&self, user: i32, right: &str, on: &[(i32, i32)]) -> Vec<&'a Permission> {
        let roles = self.roles(user);
        let applies = |it: &&Permission| {
            (it.name == right || it.name == "CONTROL")
                && on.contains(&(it.class, it.on))
                && roles.contains(&it.to)
        };
        self.seen.permissions.iter().filter(applies).collect()
    }

    /// The ids of a user and of all its roles. Every user is in `public` (0).
    fn roles(&self, user: i32) -> Vec<i32> {
        let mut all = vec![user, 0];
        let mut at = 0;
        while at < all.len() {
            let of = self.seen.memberships.iter().filter(|it| it.member == all[at]);
            let more: Vec<i32> = of.map(|it| it.role).filter(|role| !all.contains(role)).collect();
            all.extend(more);
            at += 1;
        }
        all
    }

    pub(super) fn conversations(&self, state: &str) -> impl Iterator<Item = &'a Conversations> {
        self.seen.conversations.iter().filter(move |it| it.state == state)
    }

    /// Whether these conversations carry event or query notifications, which the server manages.
    pub(super) fn is_for_events(&self, it: &Conversations) -> bool {
        self.contract(it.contract).is_some_and(|name| name.contains("/SQL/Notifications/"))
    }

    pub(super) fn subject_of(&self, conversations: &Conversations) -> Subject {
        let own = self.service_name(conversations.service).unwrap_or("(hidden)");
        match conversations.is_initiator {
            true => Subject::pair(own, &conversations.far_service),
            false => Subject::pair(&conversations.far_service, own),
        }
    }

    pub(super) fn database(&self) -> Subject {
        Subject::of_all(format!("database {}", self.here.name))
    }

    pub(super) fn queue(&self, queue: &Queue) -> Subject {
        let label = format!("queue {}.{}", queue.schema, queue.name);
        Subject { queues: vec![queue.id], ..Subject::of_all(label) }
    }

    /// The queue with this quoted name.
    pub(super) fn queue_named(&self, name: &str) -> Option<&'a Queue> {
        self.queues().find(|queue| queue.quoted().to_lowercase() == name.to_lowercase())
    }

    /// Like `queue`, for a quoted name whose queue may be hidden or gone.
    pub(super) fn queue_by_name(&self, name: &str) -> Subject {
        match self.queue_named(name) {
            Some(queue) => self.queue(queue),
            None => {
                Subject { unseen_queue: Some(name.to_owned()), ..Subject::of_all(format!("queue {name}")) }
            }
        }
    }

    /// Whether the login receives from some queues but not from the one with this quoted name, and is no monitor.
    pub(super) fn is_of_another_team(&self, queue: &str) -> bool {
        self.seen.is_of_a_team() && !self.queue_named(queue).is_some_and(|it| it.can_receive)
    }

    /// The rows in one of ssbroker's tables, as the server counts them.
    pub(super) fn rows_in(&self, table: &str) -> i64 {
        self.seen.kept.iter().find(|it| it.name == table).map_or(0, |it| it.rows)
    }
}

/// The name of a queue as a shell argument.
pub(super) fn typed(queue: &Queue) -> String {
    typed_name(&queue.quoted())
}

/// Like `typed`, for a quoted name.
pub(super) fn typed_name(quoted: &str) -> String {
    let is_plain = |name: &str| name.chars().all(|c| c.is_alphanumeric() || c == '_');
    match quoted.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')?.split_once("].[")) {
        Some((schema, name)) if is_plain(schema) && is_plain(name) => format!("{schema}.{name}"),
        _ => shell_word(quoted),
    }
}

pub(super) fn of_route(route: &Route) -> Subject {
    let label = format!("route {}", route.name);
    Subject { services: route.service.iter().cloned().collect(), ..Subject::of_all(label) }
}

/// How long something took or is old, in the largest unit that fits.
pub(crate) fn age(seconds: i64) -> String {
    match seconds {
        ..=119 => format!("{seconds} s"),
        120..=7_199 => format!("{} min", seconds / 60),
        7_200..=172_799 => format!("{} h", seconds / 3_600),
        _ => format!("{} days", seconds / 86_400),
    }
}
