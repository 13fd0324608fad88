//! The queries of `ssbroker find`: one for each table or queue in which a message can be.

use super::containing::contains;
use crate::client::statements::Statement;
use crate::client::statements::guard::IS_USER_MESSAGE;
use crate::client::statements::template::template;

/// The most bytes of a body that are returned.
const BODY_BYTES: i32 = 65_536;

/// A table, or a queue with its quoted name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Schedules,
    DelayedBySql,
    DelayedByLibrary,
    PumpLog,
    Transmission,
    Unsent,
    Queue(String),
    Retries,
    Jobs,
    DeadLetters,
    History,
}

impl Source {
    /// Its name in T-SQL.
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Schedules => "[ssbroker_internal].[schedules]",
            Self::DelayedBySql => "[ssbroker_internal].[scheduled]",
            Self::DelayedByLibrary => "[ssbroker].[delayed_messages]",
            Self::PumpLog => "[ssbroker_internal].[outgoing]",
            Self::Transmission => "sys.transmission_queue",
            Self::Unsent => "[ssbroker].[unsent]",
            Self::Queue(name) => name,
            Self::Retries => "[ssbroker].[retries]",
            Self::Jobs => "[ssbroker].[work_items]",
            Self::DeadLetters => "[ssbroker].[dead_letters]",
            Self::History => "[ssbroker].[finished_jobs]",
        }
    }

    /// Whether `sql/18-roles.sql` shows a consumer only the rows of its own queues.
    pub(crate) fn has_policy(&self) -> bool {
        matches!(self, Self::Retries | Self::Jobs | Self::DeadLetters | Self::History)
    }

    /// Those of `id`, `name`, `queue`, `service`, `state`, `error`, `due`, `since`, `conversation`, `sequence` and
    /// `body_length` that it has. The tables of all released versions have these columns.
    fn columns(&self) -> String {
        const IN_DIALOG: &str = "conversation_handle AS conversation, message_sequence_number AS sequence";
        const TO: &str = "to_service_name AS service";
        let received = format!("id, queue_name AS queue, service_name AS service, {IN_DIALOG}");
        let own = match self {
            Self::Schedules => format!(
                "name, {TO}, due, last_error AS error, CASE WHEN is_paused = 1 THEN N'paused' WHEN cron IS NOT NULL THEN \
                 N'recurring' END AS state"
            ),
            Self::DelayedBySql => format!("number AS id, {TO}, due"),
            Self::DelayedByLibrary => format!("id, {TO}, due"),
            Self::PumpLog => format!("{TO}, stored AS since, N'waiting for the pump' AS state"),
            Self::Transmission => {
                format!("{TO}, {IN_DIALOG}, enqueue_time AS since, transmission_status AS error")
            }
            Self::Unsent => format!("id, {TO}, {IN_DIALOG}, noted AS since, reason AS error"),
            Self::Queue(_) => format!(
                "service_name AS service, {IN_DIALOG}, message_enqueue_time AS since, CASE status WHEN 0 THEN \
                 N'received' WHEN 1 THEN N'ready' ELSE N'not yet complete' END AS state"
            ),
            Self::Retries => format!("{received}, due, last_reason AS error"),
            Self::Jobs => format!(
                "{received}, stored AS since, CASE WHEN lease IS NULL THEN due END AS due, last_reason AS error, CASE \
                 WHEN leased_until > SYSUTCDATETIME() THEN N'running' WHEN due > SYSUTCDATETIME() THEN N'waiting' ELSE \
                 N'due' END AS state"
            ),
            Self::DeadLetters => format!("{received}, parked AS since, reason AS error, cause AS state"),
            Self::History => format!("{received}, finished AS since, body_length"),
        };
        format!("{own}, message_type_name AS message_type")
    }

    /// The rows that are searched first.
    fn selection(&self) -> String {
        match self {
            Self::Unsent | Self::DeadLetters | Self::History => "ORDER BY id DESC".to_owned(),
            // Status 3 is the copy of a sent message that a queue with retention keeps.
            Self::Queue(_) => format!("WHERE status <> 3 AND {IS_USER_MESSAGE}"),
            Self::Transmission => "WHERE is_end_of_dialog = 0 AND is_conversation_error = 0".to_owned(),
            _ => String::new(),
        }
    }

    /// The condition that a row does not have its whole body in the clear.
    fn is_partial(&self) -> &'static str {
        match self {
            Self::History => "body_length > DATALENGTH(message_body)",
            // Documented: dialog security encrypts a message that leaves the instance. Whether the view decrypts it is not.
            Self::Transmission => {
                "conversation_handle IN (SELECT e.conversation_handle FROM sys.conversation_endpoints AS e WITH (NOLOCK) \
                 WHERE e.outbound_session_key_identifier <> '00000000-0000-0000-0000-000000000000')"
            }
            _ => "1 = 0",
        }
    }
}

/// Two result sets: up to `matches` messages among the first `rows`, and one row about what was not searched.
pub(crate) fn search(source: &Source, text: &str, rows: i32, matches: i32) -> Statement<'static> {
    let query = template!("sql/search.sql").fill(&[
        ("columns", &source.columns()),
        ("source", source.name()),
        ("selection", &source.selection()),
        ("contains", &contains("m.message_body")),
        ("is_partial", source.is_partial()),
    ]);
    Statement::look(query)
        .bind_searched(text)
        .bind_int("@rows", rows)
        .bind_int("@matches", matches)
        .bind_int("@bytes", BODY_BYTES)
}

/// The tables and these queues, in the order in which a message passes through them. So a message that moves on during a
/// search is still found.
pub(crate) fn sources(queues: impl IntoIterator<Item = String>) -> Vec<Source> {
    let before = [
        Source::Schedules,
        Source::DelayedBySql,
        Source::DelayedByLibrary,
        Source::PumpLog,
        Source::Transmission,
        Source::Unsent,
    ];
    let after = [Source::Retries, Source::Jobs, Source::DeadLetters, Source::History];
    before.into_iter().chain(queues.into_iter().map(Source::Queue)).chain(after).collect()
}
