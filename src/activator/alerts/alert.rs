//! Tracks which warnings are active, and which of them have just begun or ended. Pure.

use crate::activator::monitoring::status::{ListenerState, ListenerStatus, Status, Warning};
use serde::Serialize;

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
    fn is_about_the_same(&self, other: &Self) -> bool {
        self.subject == other.subject && self.warning.id == other.warning.id
    }
}

/// The active warnings in a status. A notification service that is failing or reconnecting also counts as a warning.
pub(super) fn standing(status: &Status) -> Vec<Alert> {
    let of = |subject: &str, warning: &Warning| Alert {
        event: Event::Begun,
        subject: subject.to_owned(),
        warning: warning.clone(),
    };
    let apps = status.apps.iter().flat_map(|app| app.warnings.iter().map(|warning| of(&app.name, warning)));
    let listeners = status.listeners.iter().flat_map(|listener| {
        let subject = format!("{} at {}", listener.service, listener.server);
        let found: Vec<_> = listener.warnings.iter().cloned().chain(unheard(listener)).collect();
        found.into_iter().map(move |warning| of(&subject, &warning))
    });
    let own = status.warnings.iter().map(|warning| of("activator", warning));
    own.chain(apps).chain(listeners).collect()
}

fn unheard(listener: &ListenerStatus) -> Option<Warning> {
    let is_away = matches!(listener.state, ListenerState::Reconnecting | ListenerState::Failing);
    is_away.then(|| Warning {
        id: "not-listening".to_owned(),
        since: listener.since.clone(),
        text: match &listener.error {
            Some(error) => format!("notifications are not arriving: {error}"),
            None => "notifications are not arriving: the activator is reconnecting".to_owned(),
        },
        cure: "check that the server is running and that the notification service's connection string is correct"
            .to_owned(),
    })
}

/// Tracks which warnings have already been alerted.
#[derive(Debug, Default)]
pub(super) struct Told {
    known: Vec<Alert>,
    /// Warnings that the last poll found for the first time. They are alerted if the next poll finds them too.
    fresh: Vec<Alert>,
}

impl Told {
    /// Returns the alerts to send after a poll that found the warnings in `standing`.
    pub(super) fn news(&mut self, standing: Vec<Alert>) -> Vec<Alert> {
        let is_in = |list: &[Alert], alert: &Alert| list.iter().any(|one| one.is_about_the_same(alert));
        let (known, gone) =
            std::mem::take(&mut self.known).into_iter().partition(|one| is_in(&standing, one));
        self.known = known;
        let unknown = standing.into_iter().filter(|one| !is_in(&self.known, one));
        let (begun, fresh): (Vec<_>, Vec<_>) = unknown.partition(|one| is_in(&self.fresh, one));
        self.fresh = fresh;
        self.known.extend(begun.iter().cloned());
        let gone: Vec<Alert> = gone;
        begun.into_iter().chain(gone.into_iter().map(|one| Alert { event: Event::Ended, ..one })).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::{Alert, Event, Told};
    use crate::activator::monitoring::status::Warning;

    fn alert(subject: &str, id: &str) -> Alert {
        let warning = Warning {
            id: id.to_owned(),
            since: "2026-01-01T00:00:00Z".to_owned(),
            text: "it is \"off\"".to_owned(),
            cure: "ALTER QUEUE".to_owned(),
        };
        Alert { event: Event::Begun, subject: subject.to_owned(), warning }
    }

    #[test]
    fn each_warning_is_told_once_when_it_begins_and_once_when_it_ends() {
        let mut told = Told::default();
        let mut look = |standing: &[Alert]| -> Vec<(Event, String, String)> {
            let news = told.news(standing.to_vec()).into_iter();
            news.map(|alert| (alert.event, alert.subject, alert.warning.id)).collect()
        };
        let news = |event, subject: &str, id: &str| (event, subject.to_owned(), id.to_owned());
        let (off, stuck) = (alert("orders", "queue-off"), alert("mails", "queue-off"));
        assert_eq!(look(std::slice::from_ref(&off)), []);
        assert_eq!(look(&[off.clone(), stuck.clone()]), [news(Event::Begun, "orders", "queue-off")]);
        assert_eq!(look(&[stuck.clone(), off.clone()]), [news(Event::Begun, "mails", "queue-off")]);
        assert_eq!(look(&[off.clone(), stuck.clone()]), []);
        assert_eq!(look(&[off]), [news(Event::Ended, "mails", "queue-off")]);
        // A warning that is gone at the second poll is never reported.
        assert_eq!(look(&[stuck]), [news(Event::Ended, "orders", "queue-off")]);
        assert_eq!(look(&[]), []);
    }

    #[test]
    fn an_alert_is_one_flat_object() {
        let json = serde_json::to_string(&alert("orders", "queue-off")).unwrap();
        let expected = r#"{"event":"begun","subject":"orders","id":"queue-off","since":"2026-01-01T00:00:00Z","text":"it is \"off\"","cure":"ALTER QUEUE"}"#;
        assert_eq!(json, expected);
    }
}
