//! Recognises a watch's queue that only another activator serves, and words the warning about it.
//!
//! Pure. Each event reaches only one reader of its queue, so a second activator would take events from the first. The
//! script of `init` applies the same rule, and the supervisor lets the application wait.

use super::findings::{bracketed, in_schema};
use crate::activator::config::Application;
use crate::activator::monitoring::status::WarningId;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::client::inspect::Snapshot;
use crate::client::{EventNotification, QueueState, Visible};
use crate::diagnosis::fix::{Fix, Purpose, code, prose};
use crate::printable::{shell_command, shell_option};
use std::collections::BTreeSet;

/// The event notifications of other services on a watch's queue that has none for this activator.
#[derive(Debug)]
pub(crate) struct TakenWatch<'a> {
    app: &'a Application,
    others: &'a [EventNotification],
}

impl<'a> TakenWatch<'a> {
    /// `None` for any other queue, and if the login cannot see the event notifications.
    pub(crate) fn find(app: &'a Application, state: &'a QueueState, own_services: &[String]) -> Option<Self> {
        let Visible::Known(all) = &state.notifications else { return None };
        let has_own = all.iter().any(|it| own_services.contains(&it.service));
        let is_taken = app.on.is_of_watch() && !has_own && all.iter().any(is_of_activator);
        is_taken.then_some(Self { app, others: all })
    }

    pub(crate) fn warning(&self, snapshot: &Snapshot) -> NewWarning {
        let Application { name, on, .. } = self.app;
        let activators = self.others.iter().filter(|it| is_of_activator(it));
        let services: BTreeSet<&str> = activators.map(|it| it.service.as_str()).collect();

        // The queue can also be that of a subscriber.
        let known = snapshot.watch_queues.iter().find(|it| it.name.to_lowercase() == on.queue.to_lowercase());
        let watch = known.and_then(|it| it.watch.as_deref()).unwrap_or(&on.queue);
        let drop = |it: &EventNotification| {
            format!("DROP EVENT NOTIFICATION {} ON QUEUE {};", bracketed(&it.name), in_schema(on))
        };
        let drops: BTreeSet<String> = self.others.iter().map(drop).collect();

        NewWarning {
            id: WarningId::WatchQueueTaken,
            text: format!(
                "the queue {on} of a watch notifies only another activator ({}), so {name} waits",
                Vec::from_iter(services).join(", ")
            ),
            cure: prose![
                format!("remove {name} from the configuration; for a queue of its own, run "),
                code(shell_command("watch subscribe", &[watch, name], "--yes")),
                ", and then init again with ",
                code(format!("--force {}", shell_option("watch", format!("{watch}_{name}")))),
                ". To replace the other activator instead, keep the application, and run this and then its script \
                 again: ",
                code(format!("USE {}; {}", bracketed(&on.database), Vec::from_iter(drops).join(" "))),
            ]
            .into(),
        }
    }
}

/// `init` gives an HTTP application only the notification NAME_disabled. Any other service may only monitor the queue.
fn is_of_activator(notification: &EventNotification) -> bool {
    notification.event == "QUEUE_ACTIVATION" || notification.name.to_lowercase().ends_with("_disabled")
}

/// Replaces the fix of another warning about such a queue, if it would let this activator share the queue.
pub(crate) fn withhold_set_up(cure: &mut Fix) {
    if matches!(cure.purpose(), Some(Purpose::CreateNotification | Purpose::GrantReceive)) {
        *cure = format!(
            "another activator serves this queue, so follow the warning {}",
            WarningId::WatchQueueTaken.as_str()
        )
        .into();
    }
}

#[cfg(test)]
mod tests {
    use super::super::findings::tests::queue;
    use super::TakenWatch;
    use crate::activator::supervisor::testing::config;
    use crate::client::{EventNotification, QueueState, Visible};

    #[test]
    fn only_another_activator_alone_on_a_watch_takes_its_queue() {
        let notification = |name: &str, event: &str, service: &str| EventNotification {
            name: name.to_owned(),
            event: event.to_owned(),
            service: service.to_owned(),
            broker_instance: String::new(),
            has_conversation: true,
            held: None,
        };
        let launching = notification("a", "QUEUE_ACTIVATION", "//other");
        let http = notification("labels_disabled", "BROKER_QUEUE_DISABLED", "//other");
        let monitor = notification("Pager", "BROKER_QUEUE_DISABLED", "//pager");
        let own = notification("bills_disabled", "BROKER_QUEUE_DISABLED", "//n");
        let config = config(&["on = { database = 'Db', schema = 'SSBROKER_WATCH', queue = 'Parcels' }", ""]);
        let is_taken = |app: usize, state: &QueueState| {
            TakenWatch::find(&config.applications[app], state, &["//n".to_owned()]).is_some()
        };

        for (notifications, expected) in [
            (vec![], false),
            (vec![monitor.clone()], false),
            (vec![launching.clone(), own], false),
            (vec![launching], true),
            (vec![monitor, http], true),
        ] {
            let state = QueueState { notifications: Visible::Known(notifications), ..queue() };
            assert_eq!((is_taken(0, &state), is_taken(1, &state)), (expected, false), "{state:?}");
        }
        assert!(!is_taken(0, &queue()), "the login cannot see the notifications");
    }
}
