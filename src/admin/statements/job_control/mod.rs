//! The statements with which `ssbroker jobs` and the console read and manage jobs.
//!
//! Reads take no locks. A change seeks each row by its id, and skips a row that another session has locked. The statements
//! are in the folder `sql`, and the Rust files fill their placeholders and bind their parameters.

pub(crate) mod backlog;
pub(crate) mod changes;
pub(crate) mod incoming;
pub(crate) mod lists;

use std::collections::BTreeSet;

use crate::admin::jobs::WebhookId;
use crate::client::statements::Statement;
use crate::client::statements::template::template;
use crate::client::values::{END_OF_STREAM, MessageTypeName};

/// The most rows that one request changes.
pub(crate) const JOB_BATCH: u32 = 1_000;

/// A change to the settings of a queue. `None` keeps a setting, and 0 or an empty text removes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct JobSettings {
    pub(crate) paused: Option<bool>,
    pub(crate) reason: Option<String>,
    pub(crate) max_running: Option<i32>,
    pub(crate) rate: Option<String>,
    pub(crate) keep_seconds: Option<i32>,
}

/// A condition that holds unless the server or a sender's `end_of_stream` has made the message.
fn is_user_message() -> String {
    format!(
        "message_type_name NOT IN (N'{}', N'{}', N'{}', N'{END_OF_STREAM}')",
        MessageTypeName::END_DIALOG,
        MessageTypeName::ERROR,
        MessageTypeName::DIALOG_TIMER
    )
}

/// Fails if the database has no table of jobs, or if this login may not read it.
pub(crate) fn check_table() -> Statement<'static> {
    Statement::look("SELECT TOP (0) id FROM [ssbroker].[work_items] WITH (NOLOCK);")
}

/// One row: `name`, `database_name`, `may_receive`, `sees_definitions` and `is_consumer`.
pub(crate) fn queue_access(queue: &str) -> Statement<'static> {
    Statement::look(template!("sql/queue_access.sql").text()).bind_queue_name(queue)
}

/// The dead letter that a job has become, and its message: one row, or none.
pub(crate) fn dead_job(id: i64) -> Statement<'static> {
    Statement::look(
        "SELECT TOP (1) id, dead_letter_id, conversation_handle, message_sequence_number FROM [ssbroker].[dead_jobs] \
         WITH (NOLOCK) WHERE id = @id ORDER BY dead_letter_id DESC;",
    )
    .bind_value("@id", "bigint", Some(id))
}

/// The dead jobs that have one of these sequence numbers and one of these conversations. There must be a message.
pub(crate) fn dead_jobs_of(messages: &[WebhookId]) -> Statement<'static> {
    let list = |value: fn(&WebhookId) -> String| {
        Vec::from_iter(messages.iter().map(value).collect::<BTreeSet<_>>()).join(", ")
    };
    Statement::look(template!("sql/dead_jobs_of.sql").fill(&[
        ("sequences", &list(|message| message.sequence.to_string())),
        ("conversations", &list(|message| format!("'{}'", message.conversation.as_uuid()))),
    ]))
}

/// Fails if the database has no settings for jobs, or if this login may not read them.
pub(crate) fn check_settings() -> Statement<'static> {
    Statement::look("SELECT TOP (0) queue FROM [ssbroker].[job_counts] WITH (NOLOCK);")
}

pub(crate) fn set_jobs(queue: &str, settings: &JobSettings) -> Statement<'static> {
    Statement::new(
        "SET LOCK_TIMEOUT 5000; EXEC [ssbroker].[set_jobs] @queue = @queue, @paused = @paused, @max_running = \
         @max_running, @rate = @rate, @keep_seconds = @keep_seconds, @reason = @reason;",
    )
    .bind_queue_name(queue)
    .bind_value("@paused", "int", settings.paused.map(i32::from))
    .bind_value("@max_running", "int", settings.max_running)
    .bind_value("@rate", "nvarchar(4000)", settings.rate.as_deref())
    .bind_value("@keep_seconds", "int", settings.keep_seconds)
    .bind_value("@reason", "nvarchar(4000)", settings.reason.as_deref())
}

#[cfg(test)]
pub(super) fn examples() -> Vec<Statement<'static>> {
    use super::selector::Selector;
    use crate::client::ConversationHandle;
    use lists::{BodyPart, JobState, JobTable};

    let (queue, text) = ("[dbo].[a ]]queue]", || Some("text".to_owned()));
    let filter = Selector {
        ids: Some(vec![1]),
        queue: Some(queue.to_owned()),
        state: Some(JobState::Due),
        containing: text(),
        error: text(),
        either: text(),
        ..Selector::default()
    };
    let mut all = vec![
        check_table(),
        dead_job(1),
        dead_jobs_of(&[WebhookId {
            conversation: ConversationHandle::from_uuid(uuid::Uuid::nil()),
            sequence: 1,
        }]),
        incoming::search(queue, "a&b", 9, 9),
        queue_access(queue),
        check_settings(),
        set_jobs(queue, &JobSettings::default()),
        changes::change_jobs(&[1], changes::JobChange::Run),
        changes::change_jobs(&[1], changes::JobChange::Cancel),
        changes::waiting_ends(queue),
        backlog::count(queue, Some("text"), 9),
        incoming::access(),
        incoming::list(queue, Some("a/b"), 9, 9),
        incoming::cancel(queue, Vec::new()),
        backlog::groups(queue, 9),
        backlog::move_groups(queue, &[]),
        backlog::sample_activity(queue),
    ];
    all.extend(super::places::INCOMING.map(|place| incoming::count(&place, queue, None)));
    for table in [JobTable::Jobs, JobTable::Finished, JobTable::Retries, JobTable::Requeued] {
        all.push(lists::list(table, &filter, Some(1), 50, BodyPart::Start));
        all.push(lists::group(table, &Selector::default(), true, 50));
    }
    all
}
