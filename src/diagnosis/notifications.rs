//! Checks of the event notifications on queues, on which external activation depends.

use super::facts::{EVENT_CONTRACT, Facts, age};
use super::finding::{Sightings, Subject};
use super::fix::{Fix, Purpose, commands};
use super::outbox::explain;
use super::routing::{RouteEnd, is_local};
use super::{fix, watching};
use crate::client::counted;
use crate::client::inspect::snapshot::{CONVERSATIONS, Database, Notification, Queue};
use crate::client::quote;

/// The event that asks for a reader.
pub(super) const ACTIVATION: &str = "QUEUE_ACTIVATION";
/// The event that reports poison message handling.
const DISABLED: &str = "BROKER_QUEUE_DISABLED";
/// An event counts as unread after this many seconds.
const UNREAD_SECONDS: i64 = 60;

/// Each notification with its queue. An activator is concerned only with those that activate it.
fn all<'a>(facts: &Facts<'a>) -> Vec<(&'a Notification, &'a Queue)> {
    let seen = facts.seen;
    let is_relevant = |it: &&Notification| {
        facts.watcher.is_none_or(|watcher| it.event == ACTIVATION && it.service == watcher.service)
    };
    let with_queue =
        |it: &'a Notification| Some((it, seen.queues.iter().find(|queue| queue.id == it.queue)?));
    seen.notifications.iter().filter(is_relevant).filter_map(with_queue).collect()
}

/// The notifications that go to a database of this server whose services are visible.
fn of_server<'a>(facts: &Facts<'a>) -> Vec<(&'a Notification, &'a Queue, &'a Database)> {
    let with_database = |(it, queue): (&'a Notification, &'a Queue)| {
        facts
            .database_of(&it.broker)
            .filter(|it| facts.sees_services_in(it))
            .map(|database| (it, queue, database))
    };
    all(facts).into_iter().filter_map(with_database).collect()
}

fn has_service(facts: &Facts<'_>, database: &Database, service: &str) -> bool {
    facts.hosts(service).iter().any(|host| host.database == database.name && host.has_service)
}

fn described(facts: &Facts<'_>, it: &Notification, queue: &Queue) -> String {
    format!("event notification {} of {}.{}", it.name, quote(&facts.here.name), queue.quoted())
}

/// The statement that creates a notification.
pub(super) fn create(name: &str, queue: &Queue, events: &str, service: &str, broker: &str) -> String {
    let name = quote(name);
    let service = fix::literal(service);
    let broker = fix::literal(broker);
    format!(
        "CREATE EVENT NOTIFICATION {name} ON QUEUE {} FOR {events} TO SERVICE {service}, {broker};",
        queue.quoted()
    )
}

/// The statement that drops a notification.
pub(super) fn drop_notification(it: &Notification, queue: &Queue) -> String {
    format!("DROP EVENT NOTIFICATION {} ON QUEUE {};", quote(&it.name), queue.quoted())
}

/// Drops a notification and creates it again with all its events.
pub(super) fn recreate(
    facts: &Facts<'_>,
    it: &Notification,
    queue: &Queue,
    service: &str,
    broker: &str,
) -> Fix {
    creating(facts, &drop_and_create(facts, it, queue, service, broker))
}

/// The fix that consists of these statements, which create a notification.
pub(super) fn creating(facts: &Facts<'_>, statements: &str) -> Fix {
    facts.sql(statements).with_purpose(Purpose::CreateNotification)
}

fn drop_and_create(
    facts: &Facts<'_>,
    it: &Notification,
    queue: &Queue,
    service: &str,
    broker: &str,
) -> String {
    let same =
        facts.seen.notifications.iter().filter(|other| other.queue == it.queue && other.name == it.name);
    let events = same.map(|it| it.event.as_str()).collect::<Vec<_>>().join(", ");
    format!("{} {}", drop_notification(it, queue), create(&it.name, queue, &events, service, broker))
}

/// Drops and creates the notifications that go to a service, for one queue or for all. The server does not show which
/// conversation belongs to which, so none is left out. `None` if none is visible.
fn recreate_all(facts: &Facts<'_>, service: &str, only: Option<&Queue>) -> Option<Fix> {
    let mut statements = Vec::new();
    for queue in facts.seen.queues.iter().filter(|queue| only.is_none_or(|only| only.id == queue.id)) {
        for it in facts.seen.notifications.iter().filter(|it| it.queue == queue.id && it.service == service) {
            let pair = drop_and_create(facts, it, queue, service, &it.broker);
            if !statements.contains(&pair) {
                statements.push(pair);
            }
        }
    }
    (!statements.is_empty()).then(|| creating(facts, &statements.join(" ")))
}

pub(super) fn service_missing(facts: &Facts<'_>, found: &mut Sightings) {
    for (it, queue, database) in of_server(facts) {
        if has_service(facts, database, &it.service) || facts.other_case(&it.service).is_some() {
            continue;
        }
        let cure = match facts.database_with(&it.service, None) {
            Some(home) => recreate(facts, it, queue, &it.service, &home.broker),
            None => format!(
                "In database {}, create a queue and the service {} on it, with the contract [{EVENT_CONTRACT}]. Then \
                 create the event notification again.",
                quote(&database.name),
                quote(&it.service)
            ).into(),
        };
        found.add(
            facts.queue(queue),
            format!("events go to service {}, which is not in database {}", it.service, database.name),
            format!("sys.event_notifications {}, no such row in sys.services", it.name),
            cure,
        );
    }
}

pub(super) fn service_case(facts: &Facts<'_>, found: &mut Sightings) {
    for (it, queue) in all(facts) {
        if let Some(actual) = facts.other_case(&it.service) {
            found.add(
                facts.queue(queue),
                format!("events go to service {}, but the service is named {actual}", it.service),
                "service names are case-sensitive",
                recreate(facts, it, queue, actual, &it.broker),
            );
        }
    }
}

/// What is wrong with a service that does not accept events, and the statement that adds the contract.
fn lacks_contract(facts: &Facts<'_>, service: &str, database: &Database) -> Option<(String, String)> {
    let accepted = facts.accepted(service, |id| id == database.id);
    if !has_service(facts, database, service) || accepted.contains(&EVENT_CONTRACT) {
        return None;
    }
    let secure = EVENT_CONTRACT.replacen("http:", "https:", 1);
    let why = accepted.iter().find(|contract| contract.eq_ignore_ascii_case(&secure)).map_or_else(
        || "it accepts no event notifications".to_owned(),
        |near| format!("it lists {near}, which is another contract: the name begins with http://"),
    );
    let add = format!("ALTER SERVICE {} (ADD CONTRACT [{EVENT_CONTRACT}]);", quote(service));
    Some((
        format!("service {service} lacks the contract {EVENT_CONTRACT}: {why}"),
        format!("USE {}; {add}", quote(&database.name)),
    ))
}

pub(super) fn contract_missing(facts: &Facts<'_>, found: &mut Sightings) {
    const EVIDENCE: &str = "no such row in sys.service_contract_usages";
    if let Some(watcher) = facts.watcher {
        if let Some((seen, add)) = lacks_contract(facts, watcher.service, &facts.here) {
            found.add(facts.database(), seen, EVIDENCE, fix::sql(add));
        }
        return;
    }
    for (it, queue, database) in of_server(facts) {
        if let Some((seen, add)) = lacks_contract(facts, &it.service, database) {
            let recreate = recreate(facts, it, queue, &it.service, &it.broker);
            let cure = fix::sql(format!("{add} {recreate}")).with_purpose(Purpose::CreateNotification);
            found.add(facts.queue(queue), seen, EVIDENCE, cure);
        }
    }
}

/// The broker that a notification should name, if it names one that cannot have its service.
fn correct_broker(facts: &Facts<'_>, it: &Notification) -> Option<String> {
    if let Some(watcher) = facts.watcher {
        let is_correct =
            all(facts).iter().any(|(other, _)| other.broker.eq_ignore_ascii_case(&watcher.broker));
        return (!is_correct).then(|| watcher.broker.to_uppercase());
    }
    let mut routes = facts.seen.routes.iter().filter(|route| !is_local(route));
    let leaves = routes.any(|route| route.service.as_ref().is_none_or(|service| *service == it.service));
    let home = facts.database_with(&it.service, None).unwrap_or(&facts.here);
    (facts.database_of(&it.broker).is_none() && !leaves).then(|| home.broker.clone())
}

pub(super) fn broker_unknown(facts: &Facts<'_>, found: &mut Sightings) {
    for (it, queue) in all(facts) {
        let Some(broker) = correct_broker(facts, it) else { continue };
        let is_known = facts.watcher.is_some() || facts.database_with(&it.service, None).is_some();
        let actual = match is_known {
            true => format!("but {} is in broker {broker}", it.service),
            false => "which is not on this server".to_owned(),
        };
        let mut cure = recreate(facts, it, queue, &it.service, &broker);
        // A configuration that was copied from another environment still names that environment's database.
        if facts.watcher.is_some() && !broker.eq_ignore_ascii_case(&facts.here.broker) {
            let note = format!(
                "Check on.database first: it names {}, but the activator listens in another database. Run this only if \
                 that is intended, because it takes the events away from any activator that gets them now.",
                facts.here.name
            );
            cure = fix::after_note(&note, &cure);
        }
        found.add(
            facts.queue(queue),
            format!("{} goes to broker {}, {actual}", described(facts, it, queue), it.broker),
            format!("sys.event_notifications.broker_instance = {}", it.broker),
            cure,
        );
    }
}

/// Whether a notification's conversation has ended if the snapshot lacks it. Only db_owner is sure to see the server's
/// own conversations. An activator's snapshot lists every conversation that it does not know to have ended.
fn lists_every_conversation(facts: &Facts<'_>) -> bool {
    let listed: i64 = facts.seen.conversations.iter().map(|it| it.count).sum();
    let is_complete = facts.seen.server.is_owner && listed < i64::from(CONVERSATIONS);
    facts.sees_all() && (facts.watcher.is_some() || is_complete)
}

/// Skips a notification with the wrong broker, which has its own check. Recreating it unchanged would not help.
pub(super) fn dead(facts: &Facts<'_>, found: &mut Sightings) {
    if !lists_every_conversation(facts) {
        return;
    }

    for (it, queue) in all(facts) {
        let has_conversation = facts.seen.conversations.iter().any(|conversation| {
            let is_open = matches!(conversation.state.as_str(), "SO" | "CO");
            conversation.is_initiator && is_open && conversation.far_service == it.service
        });
        let is_explained = correct_broker(facts, it).is_some()
            || facts.other_case(&it.service).is_some()
            || facts
                .database_of(&it.broker)
                .is_some_and(|home| lacks_contract(facts, &it.service, home).is_some());
        if !has_conversation && !is_explained {
            found.add(
                facts.queue(queue),
                format!(
                    "{} is listed, but its conversation has ended, so it sends no more events",
                    described(facts, it, queue)
                ),
                format!("no open conversation to {} in sys.conversation_endpoints", it.service),
                recreate_all(facts, &it.service, Some(queue)).unwrap_or_default(),
            );
        }
    }
}

pub(super) fn dropped(facts: &Facts<'_>, found: &mut Sightings) {
    let over = facts.seen.conversations.iter().filter(|it| matches!(it.state.as_str(), "ER" | "DI"));
    for it in over.filter(|it| it.is_initiator && facts.contract(it.contract) == Some(EVENT_CONTRACT)) {
        if !facts.seen.notifications.iter().any(|known| known.service == it.far_service) {
            found.add(
                Subject::service(&it.far_service),
                "the server dropped an event notification for this service when its conversation ended",
                format!(
                    "conversation {} is {}, and no event notification names the service",
                    it.example, it.state
                ),
                "Create the event notification again. Its reader must keep the conversation open.",
            );
        }
    }
}

/// Events that wait in the transmission queue, or that will because their database is not trusted.
pub(super) fn held(facts: &Facts<'_>, found: &mut Sightings) {
    let database = &facts.here.name;
    let trust = || {
        fix::trust(facts, format!("create a notification service in {} and listen on it", quote(database)))
    };

    let leaves_database = |it: &Notification| {
        let is_watcher = facts.watcher.is_some_and(|watcher| watcher.broker.eq_ignore_ascii_case(&it.broker));
        !it.broker.eq_ignore_ascii_case(&facts.here.broker)
            && (is_watcher || facts.database_of(&it.broker).is_some())
    };
    let untrusted: Vec<_> =
        all(facts).into_iter().filter(|(it, _)| !facts.here.is_trustworthy && leaves_database(it)).collect();

    let is_relevant = |service: &str| {
        let is_directed =
            |(it, _): &(&Notification, _)| it.service == service && correct_broker(facts, it).is_none();
        facts.watcher.is_none() || all(facts).iter().any(is_directed)
    };
    let held =
        facts.seen.held.iter().filter(|it| it.contract == EVENT_CONTRACT && !it.status.trim().is_empty());
    let held: Vec<_> = held.filter(|it| is_relevant(&it.to_service)).collect();

    for it in &held {
        let explanation = explain(facts, (*it).into());
        let cure = match explanation.reason.map(|reason| reason.id) {
            Some("held-no-access") if !facts.here.is_trustworthy => trust(),
            // The server owns the failed conversation, so only a new notification replaces it.
            Some("held-peer-failed") => recreate_all(facts, &it.to_service, None).unwrap_or_else(|| {
                let service = &it.to_service;
                Fix::from(format!(
                    "Run DROP and CREATE EVENT NOTIFICATION for each notification to {service}."
                ))
                .with_purpose(Purpose::CreateNotification)
            }),
            _ => explanation.cure,
        };

        found.add(
            Subject::service(&it.to_service),
            format!("an event notification waits in the transmission queue of {database}: {}", it.status),
            "rows of sys.transmission_queue with the contract of event notifications",
            cure,
        );
    }

    for (it, queue) in
        untrusted.into_iter().filter(|(it, _)| !held.iter().any(|held| held.to_service == it.service))
    {
        found.add(
            facts.queue(queue),
            format!(
                "{} goes to another database, and database {database} is not TRUSTWORTHY, so the server will not \
                 deliver its events",
                described(facts, it, queue)
            ),
            "sys.databases.is_trustworthy_on = 0",
            trust(),
        );
    }
}

pub(super) fn twice(facts: &Facts<'_>, found: &mut Sightings) {
    let all = all(facts);
    for (at, (it, queue)) in all.iter().enumerate() {
        let same = |(other, _): &&(&Notification, &Queue)| {
            (other.queue, &other.event, &other.service) == (it.queue, &it.event, &it.service)
        };
        if let Some((first, _)) = all[..at].iter().find(same) {
            found.add(
                facts.queue(queue),
                format!("{} and {} both send each {} event to {}", first.name, it.name, it.event, it.service),
                "two rows of sys.event_notifications with the same event and service",
                facts.sql(&drop_notification(it, queue)),
            );
        }
    }
}

pub(super) fn disabling_unheard(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues() {
        let of_queue = || facts.seen.notifications.iter().filter(|it| it.queue == queue.id);
        let (service, broker) = match (facts.watcher, of_queue().find(|it| it.event == ACTIVATION)) {
            (Some(watcher), _) if facts.sees_all() => (watcher.service, watcher.broker.to_uppercase()),
            (None, Some(activation)) => (activation.service.as_str(), activation.broker.clone()),
            _ => continue,
        };
        if of_queue().any(|it| it.event == DISABLED && watching::is_heard(facts, it)) {
            continue;
        }
        let consequence = match facts.watcher {
            Some(watcher) if watcher.reenables => ", so the activator never enables it again",
            Some(_) => ", so the activator notices that only when it polls, once a minute",
            None => "",
        };
        found.add(
            facts.queue(queue),
            format!("no event notification reports when a poison message disables the queue{consequence}"),
            "no event notification for BROKER_QUEUE_DISABLED",
            creating(facts, &create(&format!("{}Disabled", queue.name), queue, DISABLED, service, &broker)),
        );
    }
}

/// The monitor of an empty queue stays NOTIFIED until a session executes RECEIVE. A snapshot has read such a queue twice.
pub(super) fn silent(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues() {
        if facts.seen.is_notified_and_empty(queue) {
            found.add(
                facts.queue(queue),
                "the queue is empty, but its monitor is still NOTIFIED, so the next message causes no activation",
                "monitor NOTIFIED, no message, no session waits in RECEIVE",
                fix::with_note(
                    &facts.sql(&format!("RECEIVE TOP (0) conversation_handle FROM {};", queue.quoted())),
                    "this takes no message",
                ),
            );
        }
    }
}

pub(super) fn untaken(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues().filter(|queue| queue.is_receive_enabled) {
        let contents = facts.contents(queue);
        let Some(seconds) = contents.seconds.filter(|seconds| *seconds >= UNREAD_SECONDS) else { continue };
        if contents.events > 0 {
            found.add(
                facts.queue(queue),
                format!(
                    "no activator has received the {} in the queue, the oldest for {}",
                    counted(contents.events, "event notification"),
                    age(seconds)
                ),
                "messages of type http://schemas.microsoft.com/SQL/Notifications/EventNotification",
                fix::command(
                    commands::status(),
                    "Start the activator if it is not running. Otherwise see why its listener fails.",
                ),
            );
        }
    }
}

/// Without VIEW DEFINITION, even the default route is hidden.
pub(super) fn no_way(facts: &Facts<'_>, found: &mut Sightings) {
    if !facts.sees_all() {
        return;
    }

    for (it, queue) in all(facts) {
        let way = facts.way_to(&it.service, Some(&it.broker));
        if way.choices.iter().all(|choice| choice.end == RouteEnd::Waits(9750)) {
            found.add(
                facts.queue(queue),
                format!("no route leads the queue's events to {}", it.service),
                "sys.routes has no route for the service and no default route",
                fix::local_route(facts),
            );
        }
    }
}
