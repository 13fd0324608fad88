//! Compares two configurations, and plans how a running daemon switches to the new one.
//!
//! Pure. A listener is identified by its position in the list of notification services, so positions are stable while
//! the daemon runs. A removed service keeps its position and is disabled, and new ones are appended.

use super::model::{Application, Config, NotificationService, QueueAddress};
use std::collections::BTreeSet;
use std::fmt;

/// The plan for switching from one configuration to another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Plan {
    /// The new configuration, with existing notification services at their previous positions.
    pub(crate) config: Config,
    /// The differences; empty if there are none.
    pub(crate) changes: Vec<Change>,
}

/// One difference between two configurations, as the activator applies and logs it.
///
/// `listener` is the position of a notification service, `app` the name of an application.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change {
    /// A notification service was added or enabled, so the activator starts listening on it.
    ServiceStarted {
        /// Its position.
        listener: usize,
        /// Its name.
        service: String,
    },
    /// A notification service was removed or disabled, so the activator stops listening on it.
    ServiceStopped {
        /// Its position.
        listener: usize,
        /// Its name.
        service: String,
    },
    /// A notification service has a new connection string.
    ServiceRebound {
        /// Its position.
        listener: usize,
        /// Its name.
        service: String,
    },
    /// An application is new.
    AppAdded {
        /// Its name.
        app: String,
    },
    /// An application was removed, so its running handlers are asked to exit.
    AppRemoved {
        /// Its name.
        app: String,
    },
    /// An application was enabled or disabled.
    AppEnabled {
        /// Its name.
        app: String,
        /// Whether it is enabled now. The feeds and Rust workers of a disabled application stop after their message in
        /// flight, and other handlers continue until they exit.
        enabled: bool,
    },
    /// An application has new concurrency limits. Feeds and Rust workers above a lower `max` stop after their message in
    /// flight, and other handlers continue until they exit.
    AppResized {
        /// Its name.
        app: String,
        /// `min` and `max` before.
        from: (u32, u32),
        /// `min` and `max` now.
        to: (u32, u32),
    },
    /// An application now reads a different queue.
    AppRebound {
        /// Its name.
        app: String,
        /// The queue before.
        from: QueueAddress,
        /// The queue now.
        to: QueueAddress,
    },
    /// Other keys of an application have changed. They take effect from its next launch.
    AppChanged {
        /// Its name.
        app: String,
        /// The keys, as in `activator.toml`. Their values are not shown, since they may be secrets.
        keys: Vec<&'static str>,
    },
    /// The rules for re-enabling an application's queue have changed.
    AppReenabling {
        /// Its name.
        app: String,
    },
    /// The rules for detecting and handling an application's hung handlers have changed.
    AppHang {
        /// Its name.
        app: String,
    },
    /// A setting has changed that takes effect only after a restart.
    NeedsRestart {
        /// The setting.
        key: &'static str,
    },
}

impl Change {
    /// Whether running feed-mode handlers have to be replaced. A busy one never exits, so it would keep its old
    /// settings for ever.
    pub(crate) fn replaces_feeds(&self) -> bool {
        match self {
            Self::AppRebound { .. } => true,
            Self::AppChanged { keys, .. } => {
                keys.iter().any(|key| !["strict_server", "stop_grace", "backoff", "rate"].contains(key))
            }
            _ => false,
        }
    }

    /// The application that this change affects, if any.
    #[must_use]
    pub fn app(&self) -> Option<&str> {
        match self {
            Self::AppAdded { app }
            | Self::AppRemoved { app }
            | Self::AppEnabled { app, .. }
            | Self::AppResized { app, .. }
            | Self::AppRebound { app, .. }
            | Self::AppChanged { app, .. }
            | Self::AppReenabling { app }
            | Self::AppHang { app } => Some(app),
            Self::ServiceStarted { .. }
            | Self::ServiceStopped { .. }
            | Self::ServiceRebound { .. }
            | Self::NeedsRestart { .. } => None,
        }
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ServiceStarted { service, .. } => {
                write!(f, "notification service {service} is added")
            }
            Self::ServiceStopped { service, .. } => {
                write!(f, "notification service {service} is removed")
            }
            Self::ServiceRebound { service, .. } => {
                write!(f, "notification service {service} has a new connection string")
            }
            Self::AppAdded { app } => write!(f, "application {app} is new"),
            Self::AppRemoved { app } => {
                write!(f, "application {app} is removed; its handlers are asked to stop")
            }
            Self::AppEnabled { app, enabled: true } => write!(f, "application {app} is enabled"),
            Self::AppEnabled { app, enabled: false } => {
                write!(
                    f,
                    "application {app} is disabled; a feed or a Rust worker stops after its message in flight, and other handlers continue"
                )
            }
            Self::AppResized { app, from, to } => write!(
                f,
                "application {app} has min {} and max {} instead of {} and {}",
                to.0, to.1, from.0, from.1
            ),
            Self::AppRebound { app, from, to } => {
                write!(f, "application {app} is for {to} instead of {from}")
            }
            Self::AppChanged { app, keys } if keys.contains(&"http") => {
                write!(
                    f,
                    "application {app} has changed, starting with its next request: {}",
                    keys.join(", ")
                )
            }
            Self::AppChanged { app, keys } => {
                write!(f, "application {app} has changed, starting with its next launch: {}", keys.join(", "))
            }
            Self::AppReenabling { app } => {
                write!(f, "application {app} has new rules for re-enabling its queue (reenable)")
            }
            Self::AppHang { app } => {
                write!(f, "application {app} has new rules for hung handlers (hang)")
            }
            Self::NeedsRestart { key } => {
                write!(f, "{key} has changed, which takes effect only after a restart")
            }
        }
    }
}

/// Plans the switch from `old`, which is in effect, to `new`.
pub(crate) fn plan(old: &Config, mut new: Config) -> Plan {
    let mut changes = Vec::new();
    new.notifications = in_their_places(&old.notifications, new.notifications);
    services(old, &new, &mut changes);
    applications(old, &new, &mut changes);
    settings(old, &mut new, &mut changes);
    Plan { config: new, changes }
}

/// Returns the services of `new`, each at the position that it has in `old`.
///
/// Services are matched by name and connection string first. The rest are matched by name alone, which means that their
/// connection string has changed.
fn in_their_places(old: &[NotificationService], new: Vec<NotificationService>) -> Vec<NotificationService> {
    let mut free: BTreeSet<usize> = (0..old.len()).collect();
    let mut places: Vec<Option<usize>> = vec![None; new.len()];
    for with_connection in [true, false] {
        for (service, place) in new.iter().zip(&mut places).filter(|(_, place)| place.is_none()) {
            let same = |index: &&usize| {
                let other = &old[**index];
                other.name == service.name && (!with_connection || other.connection == service.connection)
            };
            *place = free.iter().find(same).copied();
            place.map(|index| free.remove(&index));
        }
    }
    let mut merged: Vec<_> =
        old.iter().cloned().map(|gone| NotificationService { enabled: false, ..gone }).collect();
    for (service, place) in new.into_iter().zip(places) {
        match place {
            Some(index) => merged[index] = service,
            None => merged.push(service),
        }
    }
    merged
}

fn services(old: &Config, new: &Config, changes: &mut Vec<Change>) {
    for (listener, service) in new.notifications.iter().enumerate() {
        let before = old.notifications.get(listener).filter(|before| before.enabled);
        let name = service.name.clone();
        match before {
            None if service.enabled => changes.push(Change::ServiceStarted { listener, service: name }),
            Some(_) if !service.enabled => changes.push(Change::ServiceStopped { listener, service: name }),
            Some(before) if before.connection != service.connection => {
                changes.push(Change::ServiceRebound { listener, service: name });
            }
            _ => {}
        }
    }
}

fn applications(old: &Config, new: &Config, changes: &mut Vec<Change>) {
    for before in &old.applications {
        if !new.applications.iter().any(|after| after.name == before.name) {
            changes.push(Change::AppRemoved { app: before.name.clone() });
        }
    }
    for after in &new.applications {
        match old.applications.iter().find(|before| before.name == after.name) {
            None => changes.push(Change::AppAdded { app: after.name.clone() }),
            Some(before) => application(before, after, changes),
        }
    }
}

fn application(before: &Application, after: &Application, changes: &mut Vec<Change>) {
    let app = || after.name.clone();
    if before.enabled != after.enabled {
        changes.push(Change::AppEnabled { app: app(), enabled: after.enabled });
    }

    let from = (before.min, before.max);
    let to = (after.min, after.max);
    if from != to {
        changes.push(Change::AppResized { app: app(), from, to });
    }

    if before.on != after.on {
        changes.push(Change::AppRebound { app: app(), from: before.on.clone(), to: after.on.clone() });
    }
    if before.reenable != after.reenable {
        changes.push(Change::AppReenabling { app: app() });
    }
    if before.hang != after.hang {
        changes.push(Change::AppHang { app: app() });
    }

    let keys = changed_keys(before, after);
    if !keys.is_empty() {
        changes.push(Change::AppChanged { app: app(), keys });
    }
}

fn changed_keys(before: &Application, after: &Application) -> Vec<&'static str> {
    // List every field, so that the compiler reports a new field that is not handled here.
    let Application {
        name: _,
        enabled: _,
        on: _,
        min: _,
        max: _,
        strict_server,
        command,
        arguments,
        legacy_line,
        work_dir,
        kind,
        scale,
        user,
        group,
        umask,
        timeout,
        stop_grace,
        backoff,
        rate,
        limits,
        environment,
        pass_connection,
        // These are reported as separate changes, because they do not affect launches.
        reenable: _,
        hang: _,
    } = after;

    let same_kind = before.kind.name() == kind.name();
    let is_line_changed =
        before.legacy_line.as_ref().zip(legacy_line.as_ref()).is_some_and(|(old, new)| old != new);
    let keys = [
        ("strict_server", before.strict_server != *strict_server),
        ("command", before.command != *command),
        ("args", before.arguments != *arguments || is_line_changed),
        ("legacy", before.is_legacy() != after.is_legacy()),
        ("work_dir", before.work_dir != *work_dir),
        ("kind", !same_kind),
        (kind.name(), same_kind && before.kind != *kind),
        ("scale", before.scale != *scale),
        ("user", before.user != *user),
        ("group", before.group != *group),
        ("umask", before.umask != *umask),
        ("timeout", before.timeout != *timeout),
        ("stop_grace", before.stop_grace != *stop_grace),
        ("backoff", before.backoff != *backoff),
        ("rate", before.rate != *rate),
        ("limits", before.limits != *limits),
        ("env", before.environment != *environment),
        ("pass_connection", before.pass_connection != *pass_connection),
    ];
    keys.into_iter().filter(|(_, differs)| *differs).map(|(key, _)| key).collect()
}

/// The sections that differ, among those that are read only at start.
pub(crate) fn needing_restart(old: &Config, new: &Config) -> Vec<&'static str> {
    let keys = [
        ("[log]", old.log != new.log),
        ("[state]", old.state != new.state),
        ("[history]", old.history != new.history),
        ("[metrics]", old.metrics != new.metrics),
        ("[alerts]", old.alerts != new.alerts),
        ("[pair]", old.pair != new.pair),
    ];
    keys.into_iter().filter(|(_, differs)| *differs).map(|(key, _)| key).collect()
}

/// Settings that are read only at start keep their values.
fn settings(old: &Config, new: &mut Config, changes: &mut Vec<Change>) {
    changes.extend(needing_restart(old, new).into_iter().map(|key| Change::NeedsRestart { key }));
    new.log.clone_from(&old.log);
    new.state.clone_from(&old.state);
    new.history.clone_from(&old.history);
    new.metrics.clone_from(&old.metrics);
    new.alerts.clone_from(&old.alerts);
    new.pair.clone_from(&old.pair);
}

#[cfg(test)]
mod tests;
