//! Event notifications (spec 1.9, 5.5, 5.6): CREATE and DROP, and posting events to their subscribers.
//!
//! Each notification has one dialog to its service. The dialog begins when the notification is created, and the broker
//! owns it. A queue event is posted immediately. A DDL event is posted when its transaction has committed.

use std::sync::Arc;

use uuid::Uuid;

use super::begin_dialog::instance_text;
use super::error_numbers;
use super::system_dialogs::SystemDialog;
use super::system_messages::{QueueEvent, names, queue_event_body};
use crate::engine::errors;
use crate::engine::instance::core::Core;
use crate::engine::instance::locks::Resource;
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::security::principals;
use crate::engine::state::definitions::{
    Effect, Endpoint, EndpointState, EventNotification, NotificationScope, Permission, Securable, User,
};
use crate::engine::state::ids::{DatabaseId, FoldedName, ObjectId, QueueKey, TxnId};
use crate::error::SqlError;
use crate::event_types::{self, EventType, Source};
use crate::value::Timestamp;

/// A reader is needed.
pub(in crate::engine) const QUEUE_ACTIVATION: &str = "QUEUE_ACTIVATION";
/// Poison message handling disabled the queue.
pub(in crate::engine) const BROKER_QUEUE_DISABLED: &str = "BROKER_QUEUE_DISABLED";
/// msdb stores the notifications created ON SERVER.
const MSDB: DatabaseId = DatabaseId(4);
/// master and model, whose brokers have no guid.
const WITHOUT_BROKER: [DatabaseId; 2] = [DatabaseId(1), DatabaseId(3)];

/// The scope that a notification is created on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum NotifyOn {
    /// ON SERVER
    Server,
    /// ON DATABASE
    Database,
    /// ON QUEUE, a queue of the current database.
    Queue(QueueKey),
}

/// CREATE EVENT NOTIFICATION.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NewNotification {
    /// Name.
    pub name: String,
    /// ON
    pub on: NotifyOn,
    /// WITH FAN_IN
    pub fan_in: bool,
    /// FOR: events, in any case.
    pub events: Vec<String>,
    /// TO SERVICE
    pub service: String,
    /// Broker instance: a guid, or `current database` in any case.
    pub broker_instance: String,
}

impl Tx<'_> {
    /// Creates an event notification and begins its dialog. Errors: 2714, 9718, 2104 without permission, 2102 for ON
    /// SERVER without a user in msdb, 2116 for `current database` in master and model, 40510 for trace events.
    pub(crate) fn create_event_notification(&mut self, new: &NewNotification) -> Op<()> {
        self.require_writable()?;
        let events = known_events(&new.events)?;
        let (database, scope) = self.scope_of(&new.on);
        self.require_creation(&new.on, &new.name)?;
        if self.find_notification(database, scope, &new.name).is_some() {
            return Err(errors::name_taken(&new.name, 21).into());
        }
        self.check_no_activation(&new.on, &events)?;

        let broker_instance = self.notified_instance(&new.broker_instance)?;
        let dialog = self.begin_notification_dialog(database, &new.service, &broker_instance)?;

        let id = self.allocate::<EventNotification>(database);
        let notification = EventNotification {
            id,
            name: new.name.as_str().into(),
            scope,
            events,
            service: new.service.as_str().into(),
            broker_instance,
            creator: self.principal().user,
            creator_sid: self.creator_sid().filter(|_| new.fan_in),
            fan_in: new.fan_in,
            created: self.now(),
            dialogs: vec![dialog],
        };

        self.put(database, id, Some(Arc::new(notification)));
        self.push_effect(Effect::CatalogChanged);
        Ok(())
    }

    /// Drops an event notification and ends its dialog. Errors: 15151.
    pub(crate) fn drop_event_notification(&mut self, name: &str, on: &NotifyOn) -> Op<()> {
        self.require_writable()?;
        let (database, scope) = self.scope_of(on);
        let found = self.find_notification(database, scope, name);
        let found = found.ok_or_else(|| errors::not_found_or_denied("drop", "event notification", name))?;
        if found.creator != self.principal().user {
            let (permission, securable) = self.needed_for(on);
            self.require_for_ddl(&[permission], securable, "drop", "event notification", name)?;
        }
        self.remove_notification(database, &found);
        Ok(())
    }

    /// Drops the notifications on a queue that is being dropped.
    pub(in crate::engine) fn drop_notifications_on(&mut self, queue: QueueKey) {
        let scope = NotificationScope::Queue(queue.object);
        let all = self.database_state(queue.database).event_notifications.iter();
        let on_queue: Vec<Arc<EventNotification>> = all.filter(|it| it.scope == scope).cloned().collect();
        on_queue.iter().for_each(|notification| self.remove_notification(queue.database, notification));
    }

    fn remove_notification(&mut self, database: DatabaseId, notification: &EventNotification) {
        self.put::<EventNotification>(database, notification.id, None);
        for dialog in &notification.dialogs {
            if let Some(endpoint) = self.state().endpoints.get(*dialog).cloned() {
                self.end_quietly(&endpoint);
            }
        }
        self.push_effect(Effect::CatalogChanged);
    }

    /// The subscribers to a DDL event in a database. Notifications that other transactions are still creating are left
    /// out.
    pub(crate) fn ddl_subscribers(
        &self,
        database: DatabaseId,
        event: &EventType,
    ) -> Vec<(DatabaseId, ObjectId)> {
        let own = self.core.notifications_of(database, NotificationScope::Database);
        let all = own.into_iter().chain(self.core.notifications_of(MSDB, NotificationScope::Server));
        let wanted =
            all.filter(|(_, it)| covers(&it.events, event) && self.core.is_settled(it, self.transaction()));
        wanted.map(|(database, notification)| (database, notification.id)).collect()
    }

    /// Posts an event to these subscribers once the transaction has committed (M130).
    pub(crate) fn tell_at_commit(&mut self, subscribers: &[(DatabaseId, ObjectId)], body: &bytes::Bytes) {
        for (database, notification) in subscribers {
            self.push_effect(Effect::Tell(*database, *notification, body.clone()));
        }
    }

    /// Posts an event on the dialogs of a notification. If the subscriber has ended a dialog, the notification is
    /// dropped (spec 1.9). On a dialog that failed, messages are held (M129).
    fn post(&mut self, database: DatabaseId, notification: &EventNotification, body: &bytes::Bytes) {
        for dialog in &notification.dialogs {
            match self.state().endpoints.get(*dialog).cloned() {
                Some(endpoint) if can_send(&endpoint) => {
                    self.post_on(&endpoint, names::EVENT_NOTIFICATION, body.clone())
                }
                _ => return self.remove_notification(database, notification),
            }
        }
    }

    fn begin_notification_dialog(&mut self, database: DatabaseId, to: &str, instance: &Arc<str>) -> Op<Uuid> {
        let from = names::EVENT_NOTIFICATION_SERVICE;
        let contract = names::POST_EVENT_NOTIFICATION;
        let instance = Some(Arc::clone(instance));
        self.begin_system_dialog(database, SystemDialog { from, contract, to, instance })
    }

    fn scope_of(&self, on: &NotifyOn) -> (DatabaseId, NotificationScope) {
        match on {
            NotifyOn::Server => (MSDB, NotificationScope::Server),
            NotifyOn::Database => (self.database(), NotificationScope::Database),
            NotifyOn::Queue(queue) => (queue.database, NotificationScope::Queue(queue.object)),
        }
    }

    fn find_notification(
        &self,
        database: DatabaseId,
        scope: NotificationScope,
        name: &str,
    ) -> Option<Arc<EventNotification>> {
        let key = (scope, FoldedName::new(name));
        self.state().database(database)?.event_notifications.find(&key).cloned()
    }

    /// Fails unless the acting principal may create a notification there (M127).
    fn require_creation(&self, on: &NotifyOn, name: &str) -> Result<(), SqlError> {
        let (permission, securable) = self.needed_for(on);
        if !self.has_permission(permission, securable) {
            return Err(error_numbers::notification_denied(name));
        }
        let login = self.principal().login;
        let user = login.and_then(|login| principals::user_of_login(self.state(), MSDB, login));
        if *on == NotifyOn::Server && user.is_none_or(|user| user == User::GUEST) {
            return Err(error_numbers::no_user_for_notification(name, &self.login_name()));
        }
        Ok(())
    }

    fn creator_sid(&self) -> Option<Arc<[u8]>> {
        self.principal()
            .login
            .and_then(|login| self.state().logins.get(login))
            .map(|login| Arc::clone(&login.sid))
    }

    fn needed_for(&self, on: &NotifyOn) -> (Permission, Securable) {
        match on {
            NotifyOn::Server => (Permission::CreateDdlEventNotification, Securable::Server),
            NotifyOn::Database => {
                (Permission::CreateDatabaseDdlEventNotification, Securable::Database(self.database()))
            }
            NotifyOn::Queue(queue) => (Permission::Alter, Securable::Object(queue.database, queue.object)),
        }
    }

    /// A queue has internal activation or QUEUE_ACTIVATION notifications, not both (9718).
    fn check_no_activation(&self, on: &NotifyOn, events: &[Arc<str>]) -> Result<(), SqlError> {
        let NotifyOn::Queue(queue) = on else { return Ok(()) };
        let activated = self.state().queue_def(*queue).is_some_and(|def| def.activation.is_some());
        if activated && events.iter().any(|event| **event == *QUEUE_ACTIVATION) {
            return Err(error_numbers::activation_exists(&self.state().queue_title(*queue)));
        }
        Ok(())
    }

    /// Accepts any text (M125). If the text does not name a broker, the messages are held.
    fn notified_instance(&self, text: &str) -> Result<Arc<str>, SqlError> {
        if !text.eq_ignore_ascii_case("current database") {
            return Ok(Uuid::try_parse(text).map_or_else(|_| text.into(), instance_text));
        }
        if WITHOUT_BROKER.contains(&self.database()) {
            let name = &self.database_state(self.database()).def.name;
            return Err(error_numbers::no_broker_to_notify(name));
        }
        Ok(self.own_instance())
    }
}

impl Core {
    /// Posts an event about a queue to all its subscribers.
    pub(super) fn post_queue_event(&mut self, queue: QueueKey, event: &str, now: Timestamp) {
        if !self.withholds_event(queue, event, now) {
            self.post_event_now(queue, event, (now, now));
        }
    }

    /// Posts an event at time `now`. `occurred` is when the event happened.
    pub(in crate::engine) fn post_event_now(
        &mut self,
        queue: QueueKey,
        event: &str,
        (occurred, now): (Timestamp, Timestamp),
    ) {
        let Some(body) = self.event_body(queue, event, occurred) else { return };
        let subscribers = self.subscribers(queue, event);
        if event == QUEUE_ACTIVATION {
            self.broker.counters.activation_events += subscribers.len() as u64;
        }
        for (database, notification) in subscribers {
            self.in_background(database, now, |tx| tx.post(database, &notification, &body));
        }
    }

    /// Whether a committed notification asks for the event on the queue.
    pub(super) fn has_subscriber(&self, queue: QueueKey, event: &str) -> bool {
        !self.subscribers(queue, event).is_empty()
    }

    fn subscribers(&self, queue: QueueKey, event: &str) -> Vec<(DatabaseId, Arc<EventNotification>)> {
        let all = self.notifications_of(queue.database, NotificationScope::Queue(queue.object)).into_iter();
        all.filter(|(_, notification)| {
            let wanted = notification.events.iter().any(|wanted| **wanted == *event);
            wanted && self.is_settled(notification, super::waiting_receivers::NOBODY)
        })
        .collect()
    }

    /// Posts the events of committed DDL statements.
    pub(in crate::engine) fn tell(&mut self, effects: &[Effect], now: Timestamp) {
        for effect in effects {
            let Effect::Tell(database, notification, body) = effect else { continue };
            if let Some(found) = self.state.entry::<EventNotification>(*database, *notification).cloned() {
                self.in_background(*database, now, |tx| tx.post(*database, &found, body));
            }
        }
    }

    pub(super) fn notifications_of(
        &self,
        database: DatabaseId,
        scope: NotificationScope,
    ) -> Vec<(DatabaseId, Arc<EventNotification>)> {
        let all = self.state.database(database).into_iter().flat_map(|it| it.notifications_on(scope));
        all.map(|it| (database, Arc::clone(it))).collect()
    }

    /// Whether no open transaction but `own` is still creating the notification.
    fn is_settled(&self, notification: &EventNotification, own: TxnId) -> bool {
        notification.dialogs.iter().all(|dialog| {
            let group = self.state.endpoints.get(*dialog).map(|endpoint| endpoint.group);
            group.is_none_or(|group| !self.locks.is_contended(own, &Resource::Group(group)))
        })
    }

    fn event_body(&self, queue: QueueKey, event: &str, now: Timestamp) -> Option<bytes::Bytes> {
        let (schema, name) = self.state.queue_names(queue)?;
        let database = Arc::clone(&self.state.database(queue.database)?.def.name);
        Some(queue_event_body(&QueueEvent {
            event,
            post_time: now,
            server: &self.options.server_name,
            database: &database,
            schema: &schema,
            queue: &name,
        }))
    }
}

fn can_send(endpoint: &Endpoint) -> bool {
    endpoint.state() != EndpointState::DisconnectedInbound && !endpoint.own.ended && !endpoint.own.removed
}

/// Whether the event is one of these events or belongs to one of these event groups.
fn covers(wanted: &[Arc<str>], event: &EventType) -> bool {
    wanted.iter().filter_map(|name| event_types::find(name)).any(|wanted| event.is_in(wanted))
}

/// Resolves event names. SQL Trace is not emulated, so its events are rejected: a subscription to them would wait
/// forever.
fn known_events(events: &[String]) -> Result<Vec<Arc<str>>, SqlError> {
    let known = |event: &String| match event_types::find(event) {
        Some(event) if event.source() != Source::Trace => Ok(event.name.into()),
        _ => Err(SqlError::unsupported(format_args!("event notifications for {}", event.to_uppercase()))),
    };
    events.iter().map(known).collect()
}
