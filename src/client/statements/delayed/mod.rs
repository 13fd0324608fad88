//! The statements for delayed messages (`sql/08-delayed-messages.sql`).

use std::borrow::Cow;

use uuid::Uuid;

use super::template::template;
use super::{Argument, DialogSpec, SEND_SIZES, Statement};
use crate::client::values::{OutgoingMessage, SqlValue};

/// How many delayed messages one transaction of the pump takes.
const DUE_PAGE: usize = 100;

/// How long after the server's current time a message is to be sent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Due {
    pub(crate) seconds: i32,
    pub(crate) milliseconds: i32,
}

/// A message to store.
pub(crate) struct DelayedRow<'a> {
    pub(crate) due: Due,
    pub(crate) spec: DialogSpec,
    pub(crate) key: Option<Cow<'a, str>>,
    /// The id of the slot whose order it keeps.
    pub(crate) slot: Option<Uuid>,
    pub(crate) message: &'a OutgoingMessage,
}

/// The parameters of one row of `sql/delay.sql`. A hundred rows have 1,100, and a request can have 2,100.
const ROW_PARAMETERS: [(&str, &str); 11] = [
    ("@seconds", "int"),
    ("@ms", "int"),
    ("@from", "nvarchar(256)"),
    ("@to", "nvarchar(256)"),
    ("@contract", "nvarchar(256)"),
    ("@instance", "nvarchar(128)"),
    ("@key", "nvarchar(400)"),
    ("@type", "nvarchar(256)"),
    ("@body", BODY_TYPE),
    ("@encrypt", "bit"),
    ("@slot", "uniqueidentifier"),
];
const BODY_TYPE: &str = "varbinary(max)";
const NULL: Argument<'static> = Argument::Value(SqlValue::Null);

impl DelayedRow<'_> {
    /// The values of [`ROW_PARAMETERS`].
    fn arguments(&self) -> [Argument<'_>; ROW_PARAMETERS.len()] {
        let Self { due, spec, key, slot, message } = self;
        [
            Argument::Value(SqlValue::I32(due.seconds)),
            Argument::Value(SqlValue::I32(due.milliseconds)),
            Argument::Text(spec.from.as_str()),
            Argument::Text(spec.to.as_str()),
            spec.contract.as_ref().map_or(NULL, |contract| Argument::Text(contract.as_str())),
            spec.broker_instance.as_deref().map_or(NULL, Argument::Text),
            key.as_deref().map_or(NULL, Argument::Text),
            Argument::Text(message.message_type.as_str()),
            if message.body.is_empty() {
                Argument::NoBytes
            } else {
                Argument::Bytes(message.body.as_bytes())
            },
            Argument::Value(SqlValue::Bool(spec.encryption)),
            Argument::Value((*slot).into()),
        ]
    }
}

/// Stores up to 100 messages in order. Unused rows fill the statement up to one of [`SEND_SIZES`], so that it has few plans.
pub(crate) fn delay<'a>(rows: &'a [DelayedRow<'_>]) -> Statement<'a> {
    let size = SEND_SIZES.into_iter().find(|size| *size >= rows.len()).unwrap_or(rows.len());
    let names = |position: usize| ROW_PARAMETERS.map(|(name, _)| format!("{name}{position}"));
    let values: Vec<String> =
        (0..size).map(|position| format!("({position}, {})", names(position).join(", "))).collect();
    let slot = if rows.iter().any(|row| row.slot.is_some()) { ", slot" } else { "" };
    let text = template!("sql/delay.sql").fill(&[("rows", &values.join(", ")), ("slot", slot)]);

    let mut statement = Statement::new(text).bind_length(rows.len());
    for position in 0..size {
        let arguments = match rows.get(position) {
            Some(row) => row.arguments(),
            None => ROW_PARAMETERS
                .map(|(_, declaration)| if declaration == BODY_TYPE { Argument::NoBytes } else { NULL }),
        };
        for ((name, declaration), argument) in ROW_PARAMETERS.into_iter().zip(arguments) {
            statement = statement.bind(format!("{name}{position}"), declaration, argument);
        }
    }
    statement
}

/// Returns one row: `has_pump` and `has_slot_column`.
pub(crate) fn delay_support() -> &'static str {
    template!("sql/delay_support.sql").text()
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
            "AND from_service_name = @from \
             AND to_service_name = @to \
             AND (order_key = @key OR order_key IS NULL AND @key IS NULL) \
             ORDER BY due, id",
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
pub(crate) const NEXT_DUE: &str = "SELECT DATEDIFF_BIG(millisecond, SYSUTCDATETIME(), MIN(due)) AS wait \
     FROM [ssbroker].[delayed_messages] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK);";
