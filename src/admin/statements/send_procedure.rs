//! The call of `ssbroker.send` (`sql/16-send.sql`).

use crate::client::statements::{Argument, Statement};
use crate::client::values::{OutgoingMessage, SqlValue};

/// The arguments of `ssbroker.send` that all messages of a command share.
#[derive(Clone, Debug)]
pub(crate) struct ProcedureCall {
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) contract: Option<String>,
    pub(crate) key: Option<String>,
    pub(crate) after_seconds: i32,
}

impl ProcedureCall {
    /// Sends one message in the open transaction.
    pub(crate) fn statement<'a>(&'a self, message: &'a OutgoingMessage) -> Statement<'a> {
        let optional = |text: &'a Option<String>| {
            text.as_deref().map_or(Argument::Value(SqlValue::Null), Argument::Text)
        };
        let body = if message.body.is_empty() {
            Argument::NoBytes
        } else {
            Argument::Bytes(message.body.as_bytes())
        };
        Statement::new(
            "EXEC [ssbroker].[send] @from = @from, @to = @to, @body = @body, @contract = @contract, @type = @type, \
             @key = @key, @after_seconds = @seconds;",
        )
        .bind("@from", "nvarchar(4000)", Argument::Text(&self.from))
        .bind("@to", "nvarchar(4000)", Argument::Text(&self.to))
        .bind("@body", "varbinary(max)", body)
        .bind("@contract", "nvarchar(4000)", optional(&self.contract))
        .bind("@type", "nvarchar(256)", Argument::Text(message.message_type.as_str()))
        .bind("@key", "nvarchar(max)", optional(&self.key))
        .bind_int("@seconds", self.after_seconds)
    }
}
