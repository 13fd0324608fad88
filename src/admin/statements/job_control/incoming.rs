//! The statements about the messages that are on their way to a queue: delayed, scheduled or pending.

use super::super::containing::Searched;
use super::super::places::Place;
use super::backlog::searching;
use super::is_user_message;
use crate::client::statements::Statement;
use crate::client::statements::template::template;

/// One row: whether the login `may_list` and cancel them, and whether it `is_owner`.
pub(crate) fn access() -> Statement<'static> {
    Statement::look(
        "SELECT CAST(CASE WHEN OBJECT_ID(N'ssbroker.incoming_jobs', N'P') IS NOT NULL AND \
         HAS_PERMS_BY_NAME(N'ssbroker.incoming_jobs', N'OBJECT', N'EXECUTE') = 1 THEN 1 ELSE 0 END AS bit) AS may_list, \
         CAST(ISNULL(IS_MEMBER(N'db_owner'), 0) AS bit) AS is_owner;",
    )
}

pub(crate) fn list(queue: &str, containing: Option<&str>, limit: u32, bytes: i32) -> Statement<'static> {
    searching(containing, listing).bind_queue_name(queue).bind_limit(limit).bind_int("@bytes", bytes)
}

/// Like `list`, but the name of a schedule matches too.
pub(crate) fn search(queue: &str, text: &str, limit: u32, bytes: i32) -> Statement<'static> {
    let text = Searched::new("@searched", text);
    let query = listing(&format!("({} OR {})", text.in_text("name"), text.in_body()));
    text.bind(Statement::look(query)).bind_queue_name(queue).bind_limit(limit).bind_int("@bytes", bytes)
}

fn listing(matches: &str) -> String {
    template!("sql/list_incoming.sql").fill(&[("is_user_message", &is_user_message()), ("matches", matches)])
}

/// One row: `cancelled`.
pub(crate) fn cancel(queue: &str, keys: Vec<u8>) -> Statement<'static> {
    Statement::new("EXEC [ssbroker].[incoming_jobs] @queue, @keys;")
        .bind_queue_name(queue)
        .bind_binary("@keys", keys)
}

/// One row: `messages`. It needs no procedure, but is complete only for a member of db_owner.
pub(crate) fn count(place: &Place, queue: &str, containing: Option<&str>) -> Statement<'static> {
    let query = |matches: &str| {
        template!("sql/count_incoming.sql").fill(&[
            ("place", place.name()),
            ("is_user_message", &is_user_message()),
            ("matches", matches),
            ("further", if *place == Place::Schedules { " AND cron IS NULL" } else { "" }),
        ])
    };
    searching(containing, query).bind_queue_name(queue)
}
