//! The queries that list and count jobs. They also read the history, and the retries of ordered messages.

use super::super::places::{NO_ERROR, Place};
use super::super::selector::Selector;
use crate::client::statements::Statement;
use crate::client::statements::jobs::last_types;
use crate::client::statements::template::template;

/// Where a job or a retry is stored. Each table has its own ids, except that a finished job keeps its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JobTable {
    /// `ssbroker.work_items`.
    Jobs,
    /// `ssbroker.finished_jobs`, which is listed from the highest id down.
    Finished,
    /// `ssbroker.retries`.
    Retries,
    /// `ssbroker.dead_letters`, with the cause `requeued`.
    Requeued,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JobState {
    /// It has a lease that has not run out.
    Running,
    /// It waits for a consumer.
    Due,
    /// It waits for the time of its next attempt.
    Waiting,
    Finished,
}

impl JobState {
    /// In the order of the numbers in the column `state`.
    pub(crate) const ALL: [Self; 4] = [Self::Running, Self::Due, Self::Waiting, Self::Finished];

    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Due => "due",
            Self::Waiting => "waiting",
            Self::Finished => "finished",
        }
    }

    pub(crate) fn from_word(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.word() == word)
    }
}

/// How much of each body a list reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BodyPart {
    Nothing,
    Start,
    Whole,
}

impl JobTable {
    pub(crate) fn place(self) -> Place {
        match self {
            Self::Jobs => Place::Jobs,
            Self::Finished => Place::History,
            Self::Retries => Place::Retries,
            Self::Requeued => Place::DeadLetters,
        }
    }

    fn state(self) -> &'static str {
        match self {
            Self::Jobs => "CASE WHEN leased_until > @now THEN 0 WHEN due <= @now THEN 1 ELSE 2 END",
            Self::Finished => "3",
            Self::Retries => "CASE WHEN due <= @now THEN 1 ELSE 2 END",
            Self::Requeued => "CASE WHEN parked <= @now THEN 1 ELSE 2 END",
        }
    }

    fn columns(self) -> String {
        const LENGTH: &str = "DATALENGTH(message_body) AS body_length";
        match self {
            Self::Jobs => template!("sql/columns_of_jobs.sql").text().to_owned(),
            Self::Finished => template!("sql/columns_of_history.sql").text().to_owned(),
            Self::Retries => format!("attempts + retries AS attempts, due, {LENGTH}"),
            Self::Requeued => format!("attempts, parked AS due, {LENGTH}"),
        }
    }

    /// The conditions that a row is a job, and in the selected state.
    fn conditions(self, filter: &Selector) -> Vec<String> {
        let rows = match self {
            // The end of a conversation is no job of the user's, unless its handler has failed.
            Self::Jobs if filter.ids.is_none() => format!(
                "lost_leases IS NOT NULL AND (last_reason IS NOT NULL OR message_type_name NOT IN ({}))",
                last_types()
            ),
            Self::Jobs => "lost_leases IS NOT NULL".to_owned(),
            Self::Requeued => "cause = N'requeued'".to_owned(),
            Self::Finished | Self::Retries => "1 = 1".to_owned(),
        };
        let mut conditions = vec![rows];
        conditions.extend(filter.state.map(|state| format!("{} = {}", self.state(), state as u8)));
        conditions
    }
}

/// The matching rows that follow the id `after` in the order of their table.
pub(crate) fn list(
    table: JobTable,
    filter: &Selector,
    after: Option<i64>,
    limit: u32,
    body: BodyPart,
) -> Statement<'static> {
    let (direction, follows) =
        if table == JobTable::Finished { ("DESC", "id < @after") } else { ("ASC", "id > @after") };
    let mut conditions: Vec<String> = after.map(|_| follows.to_owned()).into_iter().collect();
    conditions.extend(table.conditions(filter));

    let body = match body {
        BodyPart::Nothing => "CAST(NULL AS varbinary(1))",
        BodyPart::Start => "SUBSTRING(message_body, 1, 4096)",
        BodyPart::Whole => "message_body",
    };

    let place = table.place();
    let query = |selected: &str| {
        Statement::look(template!("sql/list_jobs.sql").fill(&[
            ("state", table.state()),
            ("error", place.error()),
            ("columns", &table.columns()),
            ("body", body),
            ("table", place.name()),
            ("condition", &conditions.join(" AND ")),
            ("selected", selected),
            ("direction", direction),
        ]))
    };
    filter.apply(&place, query).bind_limit(limit).bind_value("@after", "bigint", after)
}

/// The `count` of the matching rows for each `queue_name` and `state`, and with `by_error` for each `error`.
pub(crate) fn group(table: JobTable, filter: &Selector, by_error: bool, limit: u32) -> Statement<'static> {
    let place = table.place();
    let error = if by_error { place.error_without_trace() } else { NO_ERROR.to_owned() };
    let query = |selected: &str| {
        Statement::look(template!("sql/group_jobs.sql").fill(&[
            ("state", table.state()),
            ("error", &error),
            ("table", place.name()),
            ("condition", &table.conditions(filter).join(" AND ")),
            ("selected", selected),
        ]))
    };
    filter.apply(&place, query).bind_limit(limit)
}
