//! The warnings about an application's queue and a notification service, each with its fix.
//!
//! The checks of the server's state are those of `doctor` ([`crate::diagnosis`]). This file adds what only the
//! activator knows: its configuration, its permissions and how its handlers ended. It does no IO.

use super::missing_handler::MissingHandler;
use super::rights;
use crate::activator::config::{Application, QueueAddress};
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::monitoring::status::{Property, WarningId};
use crate::client::counted;
use crate::client::inspect::Snapshot;
use crate::client::{DatabaseState, QueueName, QueueState, ServiceState};
use crate::diagnosis::fix::{self, Purpose, commands, prose, with_commands};
use crate::diagnosis::watching::Watcher;

/// The exact name of the contract of event notifications.
pub(crate) const CONTRACT: &str = "http://schemas.microsoft.com/SQL/Notifications/PostEventNotification";

/// The first fix for a missing queue or notification service, whose usual cause is a skipped step.
pub(crate) fn run_script() -> fix::Prose {
    prose![
        "if `init` wrote this configuration, ",
        with_commands("run its script with `ssbroker setup run setup.sql`")
    ]
}

/// A missing queue is reported only on a server that has its database.
pub(crate) fn missing_queue(on: &QueueAddress, nearest: Option<&str>) -> NewWarning {
    let nearest = nearest.map(|name| format!(" (did you mean {name}?)")).unwrap_or_default();
    NewWarning {
        id: WarningId::QueueMissing,
        text: no_such_queue(on),
        cure: prose![
            run_script(),
            ", or NAME-setup.sql for an application that it added; otherwise correct `on` in the configuration",
            nearest,
            ", or create the queue",
        ]
        .into(),
    }
}

/// A missing queue whose event notification is on the queue `renamed`. The script of `init` would create an empty
/// queue of the old name.
pub(crate) fn renamed_queue(on: &QueueAddress, renamed: &QueueName, notification: &str) -> NewWarning {
    let (schema, queue) = (renamed.schema().unwrap_or_default(), renamed.name());
    NewWarning {
        id: WarningId::QueueMissing,
        text: no_such_queue(on),
        cure: format!(
            "the queue {schema}.{queue} has this application's event notification {notification}, so it was probably \
             renamed; correct `on` in the configuration, or give the queue its old name again"
        )
        .into(),
    }
}

fn no_such_queue(on: &QueueAddress) -> String {
    format!("there is no queue {}.{} in database {}", on.schema, on.queue, on.database)
}

/// To a login that does not see all definitions, a hidden notification service looks like a missing one.
pub(crate) fn missing_service(service: &str, here: &DatabaseState, sees_definitions: bool) -> NewWarning {
    let name = bracketed(service);
    let login = bracketed(&here.login);
    let mut text = format!("there is no service {service} in database {}", here.database);
    let create = format!(
        "CREATE QUEUE [dbo].[NotificationQueue]; CREATE SERVICE {name} ON QUEUE [dbo].[NotificationQueue] ([{CONTRACT}]);"
    );
    let statements = if sees_definitions {
        fix::sql(create)
    } else {
        text += &format!(", or login {} lacks VIEW DEFINITION on it", here.login);
        let grant = fix::sql(format!("GRANT VIEW DEFINITION ON SERVICE::{name} TO {login};"));
        fix::with_note(&grant, format!("or, if it is missing: {create}")).with_purpose(Purpose::Grant)
    };
    let cure = fix::after_note(run_script().and("; otherwise run this."), &statements);
    NewWarning { id: WarningId::ServiceMissing, text, cure }
}

/// The warning for a queue that cannot be polled, for a reason that may not affect other queues.
pub(crate) fn unseen(on: &QueueAddress, reason: &str) -> NewWarning {
    NewWarning {
        id: WarningId::QueueUnseen,
        text: format!("cannot poll queue {on}: {reason}"),
        cure: "Fix the cause of the error. Notifications still launch handlers, and the other queues are still polled.".into(),
    }
}

/// Everything that is wrong with an application's queue. `snapshot` is that of `state`.
pub(crate) fn of_queue(
    on: &QueueAddress,
    state: &QueueState,
    snapshot: &Snapshot,
    watcher: &Watcher<'_>,
) -> Vec<NewWarning> {
    watcher
        .check_application(snapshot)
        .into_iter()
        .filter_map(NewWarning::of_finding)
        .chain(rights::missing(on, state))
        .collect()
}

/// Whether a finding of [`of_queue`] is shown as a status warning. The others describe a set-up that works, so only
/// `check --live` mentions them.
pub(super) fn is_status_warning(found: &NewWarning, watcher: &Watcher<'_>) -> bool {
    match found.id {
        WarningId::DisabledUnheard => watcher.reenables,
        id => !id.is(Property::CheckOnly),
    }
}

/// Whether a finding of [`of_queue`] matters to this application. One of kind `http` always waits in RECEIVE, so
/// it needs no QUEUE_ACTIVATION notification. The activator knows what it has received itself, so it needs the queue
/// monitor only for other handlers.
pub(crate) fn concerns(app: &Application, found: &NewWarning) -> bool {
    if found.id == WarningId::RightServerState {
        return app.kind.feed().is_none();
    }
    let is_about_activation = found.id.as_str().starts_with("notification-")
        || [WarningId::ManagedInstanceNotifications, WarningId::StuckNotified].contains(&found.id);
    app.kind.http().is_none() || !is_about_activation
}

/// The warning for an application that runs the changes of a watch as jobs.
pub(crate) fn jobs_on_watch(app: &Application) -> Option<NewWarning> {
    (app.kind.runs_jobs() && app.on.is_of_watch()).then(|| NewWarning {
        id: WarningId::JobsOnWatch,
        text: format!("jobs run in no order, but the changes in {} need the order of their rows", app.on),
        cure: "remove `jobs = true`, unless the handler does not depend on the order".into(),
    })
}

/// Whether the warning with this id explains why no notification arrives.
pub(super) fn explains_silence(id: WarningId) -> bool {
    id.is(Property::Unnotified) || id.is(Property::Silencing)
}

/// Polling found messages for which no notification came.
pub(super) fn lost(on: &QueueAddress, snapshot: &Snapshot, watcher: &Watcher<'_>) -> NewWarning {
    NewWarning {
        id: WarningId::NotificationLost,
        text: format!(
            "messages waited in {} and no notification came to {}; the activator found them by polling",
            quoted(on),
            watcher.service
        ),
        cure: match watcher.renew_notification(snapshot) {
            Some(statements) => fix::after_note("Only if this happens again.", &statements),
            None => "If this happens again, drop the queue's event notification and create it again.".into(),
        },
    }
}

/// Whether the warnings with these ids already explain why polling has to launch a handler.
pub(super) fn explain_launch(warned: &[WarningId], judge: &MissingHandler) -> bool {
    match judge.exits_without_receive() {
        0 => warned.iter().any(|id| explains_silence(*id)),
        _ => warned.iter().any(|id| {
            matches!(*id, WarningId::ExitsWithoutReceive | WarningId::MessagesLeft | WarningId::QueueDisabled)
        }),
    }
}

/// What is wrong with the handlers of a queue, or with its notifications.
pub(super) fn of_handlers(app: &Application, judge: &MissingHandler, sees_monitor: bool) -> Vec<NewWarning> {
    let mut found = Vec::new();
    let queue = quoted(&app.on);
    let history = commands::history(&app.name);

    if judge.exits_without_receive() > 0 && sees_monitor {
        found.push(NewWarning {
            id: WarningId::ExitsWithoutReceive,
            text: format!(
                "the handler exited {} in a row without executing RECEIVE on {queue}; messages are \
                 waiting, and the server sends no further notification",
                counted(judge.exits_without_receive(), "time")
            ),
            cure: prose![
                "find out why it exits with ",
                history,
                "; it is restarted with exponential backoff"
            ]
            .into(),
        });
    } else if judge.exits_without_receive() > 2 {
        found.push(NewWarning {
            id: WarningId::MessagesLeft,
            text: format!(
                "the handler exited {} times in a row and left messages in {queue}",
                judge.exits_without_receive()
            ),
            cure: prose!["check that it receives until the queue is empty (", history, ")"].into(),
        });
    }
    found
}

/// Everything that is wrong with a notification service and its queue.
pub(crate) fn of_service(service: &str, state: &ServiceState, queue: &QueueState) -> Vec<NewWarning> {
    let snapshot = Snapshot::of_notification_service(service, state, queue);
    let findings = Watcher { service, ..Watcher::default() }.check_notification_service(&snapshot);
    findings.into_iter().filter_map(NewWarning::of_finding).collect()
}

/// A notification queue holds a message for `service` that is not one of the activator's notifications.
pub(crate) fn shared_queue(queue: &QueueName, service: &str, message_type: &str) -> NewWarning {
    NewWarning {
        id: WarningId::NotificationQueueShared,
        text: format!(
            "the notification queue {queue} also holds messages that are not the activator's, such as one of \
             type {message_type} for service {service}; the activator leaves them there and polls for its \
             notifications, which delays launches"
        ),
        cure:
            "give the notification service a queue of its own that no other service or contract uses, then \
               restart the activator"
                .into(),
    }
}

pub(super) fn quoted(on: &QueueAddress) -> String {
    format!("{}.{}", bracketed(&on.database), in_schema(on))
}

pub(super) fn in_schema(on: &QueueAddress) -> String {
    format!("{}.{}", bracketed(&on.schema), bracketed(&on.queue))
}

/// Quotes an identifier for statements that are shown to the user.
pub(crate) fn bracketed(name: &str) -> String {
    format!("[{}]", name.replace(']', "]]"))
}

#[cfg(test)]
#[path = "findings_tests.rs"]
pub(super) mod tests;
