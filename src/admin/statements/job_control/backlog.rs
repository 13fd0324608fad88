//! The statements about messages that will become jobs: those in a queue, and those on their way to it.
//!
//! Each `queue` is a name that `QueueName` has quoted.

use uuid::Uuid;

use super::super::containing::contains;
use super::{JOB_BATCH, is_user_message};
use crate::client::statements::Statement;
use crate::client::statements::receiving::{HEADER_COLUMNS, RECEIVED_TABLE, insert_received};
use crate::client::statements::template::template;
use crate::client::values::{ConversationHandle, GroupMark};

/// A place in which a message waits before it reaches its queue.
#[derive(Clone, Copy, Debug)]
pub(crate) struct IncomingPlace {
    table: &'static str,
    further_condition: &'static str,
    /// Whether its messages wait for their time. Otherwise they are being sent.
    pub(crate) is_delayed: bool,
}

/// In the order in which a message passes them, so that one which moves on is counted at least once.
pub(crate) const INCOMING: [IncomingPlace; 5] = [
    place("[ssbroker_internal].[schedules]", " AND cron IS NULL", true),
    place("[ssbroker_internal].[scheduled]", "", true),
    place("[ssbroker].[delayed_messages]", "", true),
    place("[ssbroker_internal].[outgoing]", "", false),
    place("sys.transmission_queue", "", false),
];

const fn place(table: &'static str, further_condition: &'static str, is_delayed: bool) -> IncomingPlace {
    IncomingPlace { table, further_condition, is_delayed }
}

fn is_for_requester() -> String {
    GroupMark::is_for_requests_in_sql("conversation_group_id")
}

/// A condition that holds for the messages of a queue which its consumer of jobs will take.
fn is_backlog() -> String {
    format!("status = 1 AND NOT ({})", is_for_requester())
}

/// Builds a query from the condition that a body contains a text. Without a text, every body matches.
fn searching(text: Option<&str>, query: impl Fn(&str) -> String) -> Statement<'static> {
    match text {
        Some(text) => Statement::look(query(&contains("message_body"))).bind_searched(text),
        None => Statement::look(query("1 = 1")),
    }
}

/// One row: the user `messages` up to the position `last`, the `matches` among them, and the `last` position in use.
pub(crate) fn count(queue: &str, containing: Option<&str>, last: i64) -> Statement<'static> {
    let query = |matches: &str| {
        template!("sql/count_backlog.sql").fill(&[
            ("is_user_message", &is_user_message()),
            ("matches", matches),
            ("queue", queue),
            ("is_backlog", &is_backlog()),
        ])
    };
    searching(containing, query).bind_value("@last", "bigint", Some(last))
}

/// The `conversation_group_id` of the next messages to move.
pub(crate) fn groups(queue: &str, last: i64) -> Statement<'static> {
    Statement::look(
        template!("sql/backlog_groups.sql").fill(&[("queue", queue), ("is_backlog", &is_backlog())]),
    )
    .bind_int("@most", JOB_BATCH.cast_signed())
    .bind_value("@last", "bigint", Some(last))
}

/// Turns a batch of the messages in these groups into jobs. Returns one row: `moved`.
pub(crate) fn move_groups(queue: &str, groups: &[Uuid]) -> Statement<'static> {
    let receive = template!("../../../client/statements/jobs/sql/receive_groups.sql")
        .fill(&[("header_columns", HEADER_COLUMNS), ("queue", queue)]);
    Statement::new(template!("sql/move_backlog.sql").fill(&[
        ("received_table", RECEIVED_TABLE.text()),
        ("receive", &receive),
        ("insert_received", &insert_received("@queue", "SYSUTCDATETIME()", &[("lost_leases", "0")])),
    ]))
    .bind_queue_name(queue)
    .bind_int("@take", JOB_BATCH.cast_signed())
    .bind_handles(groups.iter().copied().map(ConversationHandle::from_uuid))
}

/// One row: `messages`.
pub(crate) fn count_incoming(
    place: IncomingPlace,
    queue: &str,
    containing: Option<&str>,
) -> Statement<'static> {
    let query = |matches: &str| {
        template!("sql/count_incoming.sql").fill(&[
            ("place", place.table),
            ("is_user_message", &is_user_message()),
            ("matches", matches),
            ("further", place.further_condition),
        ])
    };
    searching(containing, query).bind_queue_name(queue)
}

/// Rows with a `kind`, which decides their other columns.
pub(crate) fn sample_activity(queue: &str) -> Statement<'static> {
    Statement::look(template!("sql/sample_activity.sql").fill(&[
        ("queue", queue),
        ("is_backlog", &is_backlog()),
        ("is_for_requester", &is_for_requester()),
    ]))
    .bind_queue_name(queue)
    .bind_int("@most", JOB_BATCH.cast_signed())
}
