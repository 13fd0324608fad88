//! The statements for delayed messages (`sql/08-delayed-messages.sql`).

use super::template::template;
use super::{Argument, DialogSpec, Statement};
use crate::client::values::{OutgoingMessage, SqlDateTime, SqlValue};

/// How many delayed messages one transaction of the pump takes.
const DUE_PAGE: usize = 100;

/// When a message is to be sent.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Due {
    /// This long after the server's current time.
    After { seconds: i32, milliseconds: i32 },
    /// At this moment, in UTC.
    At(SqlDateTime),
}

/// Stores a message until it is due. Returns a row if the table cannot record that it requires encryption.
pub(crate) fn delay<'a>(
    due: Due,
    spec: &'a DialogSpec,
    key: Option<&'a str>,
    message: &'a OutgoingMessage,
) -> Statement<'a> {
    let moment = match due {
        Due::After { .. } => {
            "DATEADD(second, @seconds, DATEADD(millisecond, @milliseconds, SYSUTCDATETIME()))"
        }
        Due::At(_) => "@due",
    };
    let mut text = template!("sql/delay.sql").fill(&[("due", moment)]);
    if spec.encryption {
        text = template!("sql/delay_encrypted.sql").fill(&[("delay", &text), ("due", moment)]);
    }
    let statement = match due {
        Due::After { seconds, milliseconds } => {
            Statement::new(text).bind_int("@seconds", seconds).bind_int("@milliseconds", milliseconds)
        }
        Due::At(moment) => {
            Statement::new(text).bind("@due", "datetime2(3)", Argument::Value(SqlValue::DateTime(moment)))
        }
    };
    bind_delayed(statement, spec, key, message)
}

/// Returns one row: `has_pump`, 1 if the pump in the database sends delayed messages. A login may see only the procedure
/// or only the trigger, and DENY VIEW DEFINITION hides both.
pub(crate) const HAS_PUMP: &str = "SELECT CASE WHEN OBJECT_ID(N'ssbroker.send', N'P') IS NULL AND \
     OBJECT_ID(N'ssbroker.delayed_messages_wake_pump', N'TR') IS NULL AND \
     ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.send', N'OBJECT', N'EXECUTE'), 0) = 0 THEN 0 ELSE 1 END AS has_pump;";

fn bind_delayed<'a>(
    statement: Statement<'a>,
    spec: &'a DialogSpec,
    key: Option<&'a str>,
    message: &'a OutgoingMessage,
) -> Statement<'a> {
    let text_or_null = |text: Option<&'a str>| text.map_or(Argument::Value(SqlValue::Null), Argument::Text);
    let body =
        if message.body.is_empty() { Argument::NoBytes } else { Argument::Bytes(message.body.as_bytes()) };
    statement
        .bind("@from", "nvarchar(256)", Argument::Text(spec.from.as_str()))
        .bind("@to", "nvarchar(256)", Argument::Text(spec.to.as_str()))
        .bind(
            "@contract",
            "nvarchar(256)",
            text_or_null(spec.contract.as_ref().map(|contract| contract.as_str())),
        )
        .bind("@instance", "nvarchar(128)", text_or_null(spec.broker_instance.as_deref()))
        .bind("@key", "nvarchar(400)", text_or_null(key))
        .bind("@type", "nvarchar(256)", Argument::Text(message.message_type.as_str()))
        .bind("@body", "varbinary(max)", body)
}

/// Which page of the due messages is read.
#[derive(Clone, Copy)]
pub(crate) enum DuePage<'a> {
    Oldest,
    Newest,
    /// The oldest ones between two services with this key.
    OldestOf(&'a DialogSpec, Option<&'a str>),
}

/// Takes messages that are due, in the open transaction.
pub(crate) fn due_messages(page: DuePage<'_>) -> Statement<'_> {
    let select = |order: &str| {
        Statement::new(template!("sql/due_messages.sql", page = DUE_PAGE).fill(&[("order", order)]))
    };
    match page {
        DuePage::Oldest => select("ORDER BY due, id"),
        DuePage::Newest => select("ORDER BY due DESC, id DESC"),
        DuePage::OldestOf(spec, key) => select(
            "AND from_service_name = @from AND to_service_name = @to AND (order_key = @key OR order_key IS NULL AND \
             @key IS NULL) ORDER BY due, id",
        )
        .bind("@from", "nvarchar(256)", Argument::Text(spec.from.as_str()))
        .bind("@to", "nvarchar(256)", Argument::Text(spec.to.as_str()))
        .bind("@key", "nvarchar(400)", key.map_or(Argument::Value(SqlValue::Null), Argument::Text)),
    }
}

/// Deletes delayed messages that were sent. `@i0`, `@i1`, ...: their identifiers.
pub(crate) fn delete_delayed(ids: &[i64]) -> Statement<'static> {
    let names: Vec<String> = (0..ids.len()).map(|at| format!("@i{at}")).collect();
    let text = format!("DELETE FROM [ssbroker].[delayed_messages] WHERE id IN ({});", names.join(", "));
    names.into_iter().zip(ids).fold(Statement::new(text), |statement, (name, id)| {
        statement.bind(name, "bigint", Argument::Value(SqlValue::I64(*id)))
    })
}

/// One row: `wait`, the milliseconds until the next message is due, NULL when there is none.
pub(crate) const NEXT_DUE: &str = "SELECT DATEDIFF_BIG(millisecond, SYSUTCDATETIME(), MIN(due)) AS wait FROM \
     [ssbroker].[delayed_messages] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK);";
