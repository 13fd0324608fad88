//! An alert, and the alerts that a status calls for. Pure.

use crate::activator::monitoring::status::{Status, Warning};
use serde::Serialize;

/// The subject of a warning about the activator as a whole.
pub(super) const DAEMON: &str = "activator";

/// An alert, as the alert program and the webhook receive it. The field names are fixed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct Alert {
    /// Whether the warning has begun or ended.
    pub(super) event: Event,
    /// The subject of the warning: an application, a notification service at its server, or `activator`.
    pub(super) subject: String,
    #[serde(flatten)]
    pub(super) warning: Warning,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Event {
    Begun,
    Ended,
}

impl Event {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Begun => "begun",
            Self::Ended => "ended",
        }
    }
}

impl Alert {
    pub(super) fn is_about_the_same(&self, other: &Self) -> bool {
        self.subject == other.subject && self.warning.id == other.warning.id
    }
}

/// The active warnings in a status. A notification service that is failing or reconnecting also counts as a warning.
pub(super) fn active(status: &Status) -> Vec<Alert> {
    let of = |subject: &str, warning: &Warning| Alert {
        event: Event::Begun,
        subject: subject.to_owned(),
        warning: warning.clone(),
    };
    let apps = status.apps.iter().flat_map(|app| app.warnings.iter().map(|warning| of(&app.name, warning)));
    let listeners = status.listeners.iter().flat_map(|listener| {
        let subject = format!("{} at {}", listener.service, listener.server);
        let found: Vec<_> = listener.warnings.iter().cloned().chain(listener.not_listening()).collect();
        found.into_iter().map(move |warning| of(&subject, &warning))
    });
    let own = status.warnings.iter().map(|warning| of(DAEMON, warning));
    own.chain(apps).chain(listeners).collect()
}

#[cfg(test)]
pub(super) mod tests {
    use super::{Alert, Event};
    use crate::activator::monitoring::status::Warning;

    pub(in super::super) fn alert(subject: &str, id: &str) -> Alert {
        let warning = Warning {
            id: id.to_owned(),
            since: "2026-01-01T00:00:00Z".to_owned(),
            text: "it is \"off\"".to_owned(),
            cure: "ALTER QUEUE".to_owned(),
            fix: Default::default(),
        };
        Alert { event: Event::Begun, subject: subject.to_owned(), warning }
    }

    #[test]
    fn an_alert_is_one_flat_object() {
        let json = serde_json::to_string(&alert("orders", "queue-off")).unwrap();
        let expected = r#"{"event":"begun","subject":"orders","id":"queue-off","since":"2026-01-01T00:00:00Z","text":"it is \"off\"","cure":"ALTER QUEUE"}"#;
        assert_eq!(json, expected);
    }
}
