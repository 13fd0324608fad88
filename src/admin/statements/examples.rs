//! An example of every statement, for the tests in `client::statements`.

use std::time::Duration;

use super::{
    activator_checks, disabled_queues, handler_runs, job_control, later, leases, notification_queue, queues,
    repairs, search, selected, stored_messages,
};
use crate::admin::handler_runs::HandlerRun;
use crate::admin::leases::NewHolder;
use crate::admin::{Place, Selector};
use crate::client::{ConversationHandle, QueueLocation, QueueName};

pub(crate) fn texts() -> Vec<String> {
    let handle = ConversationHandle::from_uuid(uuid::Uuid::from_u128(2));
    let mut statements = vec![
        queues::unread_counts(&QueueName::new("dbo.q").unwrap(), Some(handle)),
        queues::disabled_conversations("orders", Some(handle)),
        queues::pending_to_service("other ] database", "orders", None),
        later::delayed_messages(Some(1), 20),
        super::queue_work::access("[dbo].[q]"),
        super::queue_work::count(1, true),
    ];
    statements.extend(job_control::examples());
    statements.extend(super::destinations::examples(handle));
    statements.extend(repairs::examples());
    let texts = statements.iter().map(|statement| statement.text().to_owned());
    texts.chain(search_texts()).chain(activator_texts()).chain(activator_table_texts()).collect()
}

fn search_texts() -> Vec<String> {
    let mut statements = Vec::new();
    for place in Place::all(["[dbo].[a ]]queue]".to_owned()]) {
        statements.push(search::search(&place, "it's", 1, 1));
    }
    let selector =
        Selector { ids: Some(vec![1, 2]), older_than: Some(Duration::ZERO), ..Selector::default() };
    for place in [Place::DeadLetters, Place::Unsent, Place::History] {
        statements.push(selected::ids(&place, &selector, 1, 9, 9));
        statements.push(selected::count(&place, &selector));
        statements.push(selected::purge(&place, &selector, &[1]));
    }
    statements.iter().map(|statement| statement.text().to_owned()).collect()
}

fn activator_texts() -> Vec<String> {
    let queue = QueueName::in_schema("dbo", "a ]queue").unwrap();
    vec![
        activator_checks::unlocked_rows(&QueueLocation::from(&queue), false, 10).text().to_owned(),
        activator_checks::object_permission("ssbroker.runs", "INSERT").text().to_owned(),
        activator_checks::poison_handling(&QueueLocation::from(&queue), 1).text().to_owned(),
        activator_checks::ownership(&queue).text().to_owned(),
        disabled_queues::enable(&QueueLocation::from(&queue)).text().to_owned(),
        disabled_queues::event_age("2016-09-08T10:01:06.363").text().to_owned(),
        disabled_queues::record_event("disabled/1", "Shop.dbo.Orders", 1).text().to_owned(),
        disabled_queues::read_event("disabled/1").text().to_owned(),
        disabled_queues::mark_event("disabled/1", 7, 0).text().to_owned(),
        activator_checks::DATABASE_USER.to_owned(),
        activator_checks::SEVERAL_RECEIVERS.to_owned(),
        queues::depths("other ] database", false).text().to_owned(),
        queues::depths("other ] database", true).text().to_owned(),
        stored_messages::summary("other ] database", &[], &stored_messages::SummaryPart::ALL)
            .text()
            .to_owned(),
        stored_messages::record_readers("other ] database", std::slice::from_ref(&queue)).text().to_owned(),
        activator_checks::census(&QueueLocation::from(&queue), Some(1), None, 10).text().to_owned(),
        notification_queue::survey(&queue, &["a".to_owned(), "b".to_owned()]).text().to_owned(),
        notification_queue::wait_for_message(&queue, Duration::from_secs(1)),
    ]
}

fn activator_table_texts() -> Vec<String> {
    let id = uuid::Uuid::from_u128(6);
    let new_holder = NewHolder { id, host: "h".to_owned(), lasts: Duration::from_secs(2) };
    let run = HandlerRun {
        launch_id: id,
        app: "a".to_owned(),
        host: "h".to_owned(),
        pid: Some(7),
        ended: std::time::SystemTime::UNIX_EPOCH.into(),
        seconds: Some(0.5),
        exit_code: None,
        signal: Some(9),
        stderr_tail: String::new(),
    };

    let statements = [
        handler_runs::keep_run(&run),
        handler_runs::forget_runs(Duration::from_secs(1), 1000),
        leases::see_lease("//n"),
        leases::take_lease("//n", 7, &new_holder),
        leases::renew_lease("//n", id),
        leases::release_lease("//n", id),
    ];
    statements.iter().map(|statement| statement.text().to_owned()).collect()
}
