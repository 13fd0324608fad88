//! Findings that need a long-neglected server, or state that the emulator does not have.

use super::super::missing_handler::{MissingHandler, SweepResult};
use super::{of_handlers, of_queue, of_service};
use crate::activator::config::{Application, QueueAddress};
use crate::activator::monitoring::status::Handlers;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::client::inspect::Snapshot;
use crate::client::{DatabaseState, QueueDetails, QueueName, QueueState, ServiceState, Visible};
use crate::diagnosis::watching::Watcher;
use std::time::{Duration, Instant};
use uuid::Uuid;

pub(crate) fn on() -> QueueAddress {
    QueueAddress { server: None, database: "Sales".into(), schema: "dbo".into(), queue: "Orders".into() }
}

/// A healthy queue.
pub(crate) fn queue() -> QueueState {
    let database = DatabaseState {
        server_name: "S".into(),
        login: "ea".into(),
        database: "Sales".into(),
        broker_id: Uuid::nil(),
        is_broker_enabled: true,
        is_trustworthy: false,
        state: "ONLINE".into(),
        is_accessible: true,
    };
    let details = QueueDetails {
        id: 1,
        name: QueueName::in_schema("dbo", "Orders").unwrap(),
        is_receive_enabled: true,
        is_activation_enabled: false,
    };
    QueueState {
        database,
        details: Visible::Known(Some(details)),
        can_receive: true,
        can_alter: true,
        ready: Visible::Known(true),
        depth: Visible::Known(7),
        oldest: Visible::Known(None),
        monitor: Visible::Known(None),
        notifications: Visible::Hidden(crate::client::Right::ViewDefinition),
    }
}

fn ids(found: &[NewWarning]) -> Vec<&str> {
    found.iter().map(|found| found.id.as_str()).collect()
}

#[test]
fn notifications_that_nobody_takes_for_a_minute_are_warned_of_with_number_and_age() {
    let name = QueueName::in_schema("dbo", "Notifications").unwrap();
    let contracts = Visible::Known(vec![super::CONTRACT.to_owned()]);
    let service = ServiceState { queue: name, contracts, sees_definition: true, refers_to_schema: true };
    let aged = |seconds: u64| {
        let queue = QueueState { oldest: Visible::Known(Some(Duration::from_secs(seconds))), ..queue() };
        of_service("//n", &service, &queue)
    };
    assert_eq!(ids(&aged(59)), [""; 0]);
    let found = aged(60);
    assert_eq!(ids(&found), ["notifications-wait"]);
    assert!(
        found[0].text.ends_with("the 7 event notifications in the queue, the oldest for 60 s"),
        "{found:?}"
    );
}

#[test]
fn a_database_that_is_not_online_and_a_queue_with_its_own_procedure_are_named() {
    let watcher = Watcher { service: "//n", ..Watcher::default() };
    let mut state = queue();
    state.database.state = "RESTORING".into();
    let Visible::Known(Some(details)) = &mut state.details else { panic!() };
    details.is_activation_enabled = true;
    let found = of_queue(&on(), &state, &Snapshot::of_queue(&state), &watcher);
    assert_eq!(ids(&found), ["database-offline", "internal-activation", "right-view-definition"]);
    assert_eq!(found[1].cure.to_string(), "USE [Sales]; ALTER QUEUE [dbo].[Orders] WITH ACTIVATION (DROP);");
}

#[test]
fn a_handler_that_leaves_messages_is_named_where_the_monitor_cannot_be_seen() {
    let (mut judge, mut now) = (MissingHandler::new(0, false), Instant::now());
    let app = Application::unconfigured("orders");
    let waits = SweepResult { ready: Some(true), monitor: None };
    for launches in 1..=3 {
        judge.judge(&waits, Handlers { launches, ..Handlers::default() }, now);
        assert_eq!(ids(&of_handlers(&app, &judge, false)).len(), usize::from(launches == 3));
        now += Duration::from_secs(60);
    }
    assert_eq!(ids(&of_handlers(&app, &judge, false)), ["messages-left"]);
    assert_eq!(ids(&of_handlers(&app, &judge, true)), ["exits-without-receive"]);
}
