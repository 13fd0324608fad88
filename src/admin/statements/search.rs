//! The queries of `ssbroker find`: one for each table or queue in which a message can be.

use super::containing::Searched;
use super::places::{NO_ERROR, Place};
use crate::admin::jobs::WebhookId;
use crate::client::statements::Statement;
use crate::client::statements::guard::IS_USER_MESSAGE;
use crate::client::statements::template::template;

/// The most bytes of a body that are returned.
pub(crate) const BODY_BYTES: i32 = 65_536;

impl Place {
    /// Those of `id`, `name`, `queue`, `service`, `state`, `error`, `due`, `since`, `conversation`, `sequence` and
    /// `body_length` that it has.
    fn columns(&self) -> String {
        const IN_DIALOG: &str = "conversation_handle AS conversation, message_sequence_number AS sequence";
        const TO: &str = "to_service_name AS service";
        let received = format!("id, queue_name AS queue, service_name AS service, {IN_DIALOG}");
        let own = match self {
            Self::Schedules => format!(
                "name, {TO}, due, CASE WHEN is_paused = 1 THEN N'paused' WHEN cron IS NOT NULL THEN \
                 N'recurring' END AS state"
            ),
            Self::DelayedBySql => format!("number AS id, {TO}, due"),
            Self::DelayedByLibrary => format!("id, {TO}, due"),
            Self::PumpLog => format!("{TO}, N'waiting for the pump' AS state"),
            Self::Transmission => {
                format!("{TO}, {IN_DIALOG}")
            }
            Self::Unsent => format!("id, {TO}, {IN_DIALOG}"),
            Self::Queue(_) => format!(
                "service_name AS service, {IN_DIALOG}, CASE status WHEN 0 THEN \
                 N'received' WHEN 1 THEN N'ready' ELSE N'not yet complete' END AS state"
            ),
            Self::Retries => format!("{received}, due"),
            Self::Jobs => format!(
                "{received}, CASE WHEN lease IS NULL THEN due END AS due, CASE \
                 WHEN leased_until > SYSUTCDATETIME() THEN N'running' WHEN due > SYSUTCDATETIME() THEN N'waiting' ELSE \
                 N'due' END AS state"
            ),
            Self::DeadLetters => format!("{received}, cause AS state"),
            Self::History => format!("{received}, body_length"),
        };
        format!(
            "{own}, message_type_name AS message_type, {} AS error, {} AS since",
            self.error(),
            self.since()
        )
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
/// It searches the body, the errors and the name of a schedule. A `webhook-id` also finds its message.
pub(crate) fn search(place: &Place, text: &str, rows: i32, matches: i32) -> Statement<'static> {
    let has_arrived =
        matches!(place, Place::Queue(_) | Place::Retries | Place::Jobs | Place::DeadLetters | Place::History);
    let id = WebhookId::parse(text).filter(|_| has_arrived);
    let text = Searched::new("@searched", text);
    let errors = [place.error()].into_iter().chain(place.further_error()).filter(|error| *error != NO_ERROR);
    let columns = errors.chain((*place == Place::Schedules).then_some("name"));
    let mut conditions: Vec<String> =
        columns.map(|column| text.in_text(column)).chain([text.in_body()]).collect();
    if id.is_some() {
        conditions.push("(conversation_handle = @handle AND message_sequence_number = @sequence)".to_owned());
    }

    let query = template!("sql/search.sql").fill(&[
        ("columns", &place.columns()),
        ("source", place.name()),
        ("selection", &place.selection()),
        ("contains", &conditions.join(" OR ")),
        ("is_partial", place.is_partial()),
    ]);
    let mut statement = text.bind(Statement::look(query));
    if let Some(id) = id {
        statement = statement.bind_handle("@handle", id.conversation).bind_value(
            "@sequence",
            "bigint",
            Some(id.sequence),
        );
    }
    statement.bind_int("@rows", rows).bind_int("@matches", matches).bind_int("@bytes", BODY_BYTES)
}
