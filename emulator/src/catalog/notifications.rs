//! Views of event notifications, of the events they can ask for (M124, M126, M130), and of query notifications.

use super::broker::rows_of;
use super::{
    Same, View, ViewColumn, always, binary_name, bit, datetime, name, optional, public_name, required,
};
use crate::engine::{
    DatabaseId, EventNotification, NotificationScope, ObjectId, Op, Permission, Securable, Tx,
};
use crate::event_types::{self, EventType};
use crate::value::{Length, SqlType, Value};

/// msdb keeps the notifications ON SERVER.
const MSDB: DatabaseId = DatabaseId(4);

pub(super) const VIEWS: &[View] = &[
    View {
        schema: "sys",
        name: "event_notifications",
        columns: NOTIFICATIONS,
        rows: |tx, database| event_notifications(tx, database, None),
    },
    View {
        schema: "sys",
        name: "server_event_notifications",
        columns: NOTIFICATIONS,
        rows: server_event_notifications,
    },
    View { schema: "sys", name: "events", columns: EVENTS, rows: |tx, database| events(tx, database, None) },
    View { schema: "sys", name: "server_events", columns: EVENTS, rows: server_events },
    View { schema: "sys", name: "event_notification_event_types", columns: TYPES, rows: event_types },
    View { schema: "sys", name: "dm_qn_subscriptions", columns: SUBSCRIPTIONS, rows: subscriptions },
];

const NOTIFICATIONS: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    required("object_id", SqlType::Int),
    required("parent_class", SqlType::TinyInt),
    optional("parent_class_desc", SqlType::nvarchar(60)),
    required("parent_id", SqlType::Int),
    required("create_date", SqlType::DateTime),
    required("modify_date", SqlType::DateTime),
    public_name("service_name", SqlType::nvarchar(256)),
    public_name("broker_instance", SqlType::nvarchar(128)),
    optional("principal_id", SqlType::Int),
    optional("creator_sid", SqlType::VarBinary(Length::Limited(85))),
];

/// Notifications on queues and on the database. They are visible to principals that may view every definition in the
/// database. It is not documented that a permission on the queue is enough, so the emulator does not assume it.
pub(super) fn event_notifications(
    tx: &Tx<'_>,
    database: DatabaseId,
    id: Option<ObjectId>,
) -> Op<Vec<Vec<Value>>> {
    if !tx.has_permission(Permission::ViewDefinition, Securable::Database(database)) {
        return Ok(Vec::new());
    }
    Ok(rows_of(tx, database, |database| {
        let found = match id {
            None => database.event_notifications.iter().filter(|it| !of_server(it)).collect(),
            Some(ObjectId(0)) => database.notifications_on(NotificationScope::Database),
            Some(queue) => database.notifications_on(NotificationScope::Queue(queue)),
        };
        found.into_iter().map(|it| notification_row(it))
    }))
}

/// Notifications ON SERVER. The rows are the same in every database.
fn server_event_notifications(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, MSDB, |database| {
        database.event_notifications.iter().filter(|it| of_server(it)).map(|it| notification_row(it))
    }))
}

fn of_server(it: &EventNotification) -> bool {
    it.scope == NotificationScope::Server
}

fn notification_row(it: &EventNotification) -> Vec<Value> {
    let (class, description, parent) = match it.scope {
        NotificationScope::Queue(queue) => (1, "OBJECT_OR_COLUMN", queue.0),
        NotificationScope::Database => (0, "DATABASE", 0),
        NotificationScope::Server => (100, "SERVER", 0),
    };
    vec![
        name(&it.name),
        it.id.0.into(),
        Value::TinyInt(class),
        name(description),
        parent.into(),
        datetime(it.created),
        datetime(it.created),
        binary_name(&it.service),
        name(&it.broker_instance),
        it.creator.0.into(),
        it.creator_sid.as_ref().map_or(Value::Null, |sid| Value::Binary(sid.to_vec().into())),
    ]
}

const EVENTS: &[ViewColumn] = &[
    required("object_id", SqlType::Int),
    required("type", SqlType::Int),
    required("type_desc", SqlType::nvarchar(60)),
    optional("is_trigger_event", SqlType::Bit),
    optional("event_group_type", SqlType::Int),
    optional("event_group_type_desc", SqlType::nvarchar(60)),
];

/// One row for each event of each notification on a queue or on the database; groups are expanded into their events.
pub(super) fn events(tx: &Tx<'_>, database: DatabaseId, id: Option<ObjectId>) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, database, |database| {
        database.event_notifications.only(id).filter(|it| !of_server(it)).flat_map(|it| event_rows(it))
    }))
}

/// The same for notifications ON SERVER.
fn server_events(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, MSDB, |database| {
        database.event_notifications.iter().filter(|it| of_server(it)).flat_map(|it| event_rows(it))
    }))
}

fn event_rows(it: &EventNotification) -> Vec<Vec<Value>> {
    let row = |wanted: &EventType, event: &EventType| {
        let group = Some(wanted).filter(|wanted| wanted.is_group());
        vec![
            it.id.0.into(),
            event.number.into(),
            name(event.name),
            bit(false),
            group.map_or(Value::Null, |group| group.number.into()),
            group.map_or(Value::Null, |group| name(group.name)),
        ]
    };
    let wanted = it.events.iter().filter_map(|event| event_types::find(event));
    wanted.flat_map(|wanted| wanted.events().map(move |event| row(wanted, event))).collect()
}

const TYPES: &[ViewColumn] = &[
    required("type", SqlType::Int),
    required("type_name", SqlType::nvarchar(64)),
    optional("parent_type", SqlType::Int),
];

/// Every event and event group that a notification can ask for.
fn event_types(_tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let row = |event: &EventType| {
        vec![event.number.into(), name(event.name), event.parent.map_or(Value::Null, Value::Int)]
    };
    Ok(event_types::all().iter().map(row).collect())
}

const SUBSCRIPTIONS: &[ViewColumn] = &[
    required("id", SqlType::Int),
    required("database_id", SqlType::Int),
    required("sid", SqlType::VarBinary(Length::Limited(85))),
    always("object_id", SqlType::Int, Same::Null),
    required("created", SqlType::DateTime),
    required("timeout", SqlType::Int),
    always("status", SqlType::Int, Same::Number(0)),
];

/// The queries that have a notification subscription, in all databases.
fn subscriptions(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let all = tx.subscriptions().into_iter();
    Ok(all
        .map(|it| {
            vec![
                it.id.into(),
                it.database.0.into(),
                Value::Binary(it.sid.to_vec().into()),
                datetime(it.created),
                i32::try_from(it.timeout).unwrap_or(i32::MAX).into(),
            ]
        })
        .collect())
}
