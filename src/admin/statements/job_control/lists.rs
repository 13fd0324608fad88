//! The queries that list and count jobs. They also read the history, and the retries of ordered messages.

use super::super::containing::contains;
use crate::client::statements::Statement;
use crate::client::statements::jobs::last_types;
use crate::client::statements::template::template;

/// Where a job or a retry is stored. Each table has its own ids, except that a finished job keeps its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JobTable {
    /// `ssbroker.work_items`. Since schema version 4 it records who runs a job.
    Jobs { has_holder: bool },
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

/// The conditions that a job must all meet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct JobFilter {
    pub(crate) id: Option<i64>,
    /// Quoted as in T-SQL.
    pub(crate) queue: Option<String>,
    pub(crate) state: Option<JobState>,
    /// A text in the body.
    pub(crate) containing: Option<String>,
    /// A text in the last error, in any case.
    pub(crate) error: Option<String>,
    /// A text in the body or in the last error. It replaces `containing` and `error`.
    pub(crate) either: Option<String>,
}

/// How much of each body a list reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BodyPart {
    Nothing,
    Start,
    Whole,
}

impl JobTable {
    fn name(self) -> &'static str {
        match self {
            Self::Jobs { .. } => "[ssbroker].[work_items]",
            Self::Finished => "[ssbroker].[finished_jobs]",
            Self::Retries => "[ssbroker].[retries]",
            Self::Requeued => "[ssbroker].[dead_letters]",
        }
    }

    fn state(self) -> &'static str {
        match self {
            Self::Jobs { .. } => "CASE WHEN leased_until > @now THEN 0 WHEN due <= @now THEN 1 ELSE 2 END",
            Self::Finished => "3",
            Self::Retries => "CASE WHEN due <= @now THEN 1 ELSE 2 END",
            Self::Requeued => "CASE WHEN parked <= @now THEN 1 ELSE 2 END",
        }
    }

    fn error(self) -> &'static str {
        match self {
            Self::Jobs { .. } | Self::Retries => "last_reason",
            Self::Finished => NO_ERROR,
            Self::Requeued => "reason",
        }
    }

    fn columns(self) -> String {
        const LENGTH: &str = "DATALENGTH(message_body) AS body_length";
        match self {
            Self::Jobs { has_holder } => {
                let holder = if has_holder { template!("sql/columns_of_holder.sql").text() } else { "" };
                format!("{}{holder}", template!("sql/columns_of_jobs.sql").text())
            }
            Self::Finished => template!("sql/columns_of_history.sql").text().to_owned(),
            Self::Retries => format!("attempts + retries AS attempts, last_reason AS error, due, {LENGTH}"),
            Self::Requeued => format!("attempts, reason AS error, parked AS due, {LENGTH}"),
        }
    }

    /// The conditions of a filter. One that is not set is left out, so that the server can choose an index.
    fn conditions(self, filter: &JobFilter) -> Vec<String> {
        let rows = match self {
            // The end of a conversation is no job of the user's, unless its handler has failed.
            Self::Jobs { .. } if filter.id.is_none() => format!(
                "lost_leases IS NOT NULL AND (last_reason IS NOT NULL OR message_type_name NOT IN ({}))",
                last_types()
            ),
            Self::Jobs { .. } => "lost_leases IS NOT NULL".to_owned(),
            Self::Requeued => "cause = N'requeued'".to_owned(),
            Self::Finished | Self::Retries => "1 = 1".to_owned(),
        };
        let in_error = format!(
            "CHARINDEX(LOWER(@error) COLLATE Latin1_General_BIN2, LOWER({}) COLLATE Latin1_General_BIN2) > 0",
            self.error()
        );
        let mut conditions = vec![rows];
        conditions.extend(filter.id.map(|_| "id = @id".to_owned()));
        conditions.extend(filter.queue.as_ref().map(|_| "queue_name = @queue".to_owned()));
        conditions.extend(filter.state.map(|state| format!("{} = {}", self.state(), state as u8)));
        if filter.either.is_some() {
            conditions.push(format!("({in_error} OR {})", contains("message_body")));
        } else {
            conditions.extend(filter.error.as_ref().map(|_| in_error));
            conditions.extend(filter.containing.as_ref().map(|_| contains("message_body")));
        }
        conditions
    }
}

const NO_ERROR: &str = "CAST(NULL AS nvarchar(1))";

fn bind_filter(text: String, filter: &JobFilter, limit: u32) -> Statement<'static> {
    let statement = Statement::look(text)
        .bind_int("@limit", i32::try_from(limit).unwrap_or(i32::MAX))
        .bind_value("@id", "bigint", filter.id)
        .bind_value("@queue", "nvarchar(300)", filter.queue.as_deref())
        .bind_value("@error", "nvarchar(1000)", filter.either.as_ref().or(filter.error.as_ref()));
    match filter.either.as_ref().or(filter.containing.as_ref()) {
        Some(text) => statement.bind_searched(text),
        None => statement,
    }
}

/// The matching rows that follow the id `after` in the order of their table.
pub(crate) fn list(
    table: JobTable,
    filter: &JobFilter,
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
    let text = template!("sql/list_jobs.sql").fill(&[
        ("state", table.state()),
        ("columns", &table.columns()),
        ("body", body),
        ("table", table.name()),
        ("condition", &conditions.join(" AND ")),
        ("direction", direction),
    ]);
    bind_filter(text, filter, limit).bind_value("@after", "bigint", after)
}

/// The `count` of the matching rows for each `queue_name` and `state`, and with `by_error` for each `error`.
pub(crate) fn group(table: JobTable, filter: &JobFilter, by_error: bool, limit: u32) -> Statement<'static> {
    let text = template!("sql/group_jobs.sql").fill(&[
        ("state", table.state()),
        ("error", if by_error { table.error() } else { NO_ERROR }),
        ("table", table.name()),
        ("condition", &table.conditions(filter).join(" AND ")),
    ]);
    bind_filter(text, filter, limit)
}
