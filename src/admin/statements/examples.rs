//! An example of every statement, for the tests in `client::statements`.

use std::time::Duration;

use super::{
    activator_checks, job_control, later, notification_queue, queues, repairs, search, stored_messages,
};
use crate::client::{ConversationHandle, QueueLocation, QueueName};

pub(crate) fn texts() -> Vec<String> {
    let handle = ConversationHandle::from_uuid(uuid::Uuid::from_u128(2));
    let mut statements = vec![
        queues::unread_counts(&QueueName::new("dbo.q").unwrap(), Some(handle)),
        later::delayed_messages(Some(1), 20),
    ];
    statements.extend(job_control::examples());
    statements.extend(repairs::examples());
    let texts = statements.iter().map(|statement| statement.text().to_owned());
    texts.chain(search_texts()).chain(activator_texts()).collect()
}

fn search_texts() -> Vec<String> {
    let sources = search::sources(["[dbo].[a ]]queue]".to_owned()]);
    sources.into_iter().map(|source| search::search(&source, "it's", 1, 1).text().to_owned()).collect()
}

fn activator_texts() -> Vec<String> {
    let queue = QueueName::in_schema("dbo", "a ]queue").unwrap();
    vec![
        activator_checks::unlocked_rows(&QueueLocation::from(&queue), false, 10).text().to_owned(),
        activator_checks::object_permission("ssbroker.runs", "INSERT").text().to_owned(),
        activator_checks::ownership(&queue).text().to_owned(),
        activator_checks::DATABASE_USER.to_owned(),
        queues::depths("other ] database", false).text().to_owned(),
        queues::depths("other ] database", true).text().to_owned(),
        stored_messages::summary("other ] database").text().to_owned(),
        notification_queue::survey(&queue, &["a".to_owned(), "b".to_owned()]).text().to_owned(),
        notification_queue::wait_for_message(&queue, Duration::from_secs(1)),
    ]
}
