//! The call of `ssbroker.send` (`sql/16-send.sql`).

use crate::client::statements::packed::{BODY, READ_RUN, VARIABLES};
use crate::client::statements::template::template;
use crate::client::statements::{Argument, Statement};
use crate::client::values::{ConversationHandle, OutgoingMessage, SqlValue};

/// The arguments of `ssbroker.send` that all messages of a command share.
#[derive(Clone, Debug)]
pub(crate) struct ProcedureCall {
    pub(crate) from: String,
    pub(crate) to: String,
    /// The job queue to which these services belong. The procedure then checks that the target exists.
    pub(crate) queue: Option<String>,
    pub(crate) contract: Option<String>,
    pub(crate) key: Option<String>,
    pub(crate) after_seconds: i32,
}

impl ProcedureCall {
    /// Sends the messages in the open transaction. Returns the `position` and the `reason` of each rejected one.
    pub(crate) fn statement<'a>(&'a self, messages: &[&OutgoingMessage]) -> Statement<'a> {
        let optional = |text: &'a Option<String>| {
            text.as_deref().map_or(Argument::Value(SqlValue::Null), Argument::Text)
        };
        let no_dialog = ConversationHandle::from_uuid(uuid::Uuid::nil());
        let sends: Vec<_> = messages.iter().map(|message| (no_dialog, *message)).collect();

        let text =
            template!("sql/call_send.sql", variables = VARIABLES, read_run = READ_RUN, body = BODY).text();
        Statement::new(text)
            .bind_sends(&sends)
            .bind("@from", "nvarchar(4000)", Argument::Text(&self.from))
            .bind("@to", "nvarchar(4000)", Argument::Text(&self.to))
            .bind("@job_queue", "nvarchar(4000)", optional(&self.queue))
            .bind("@contract", "nvarchar(4000)", optional(&self.contract))
            .bind("@key", "nvarchar(max)", optional(&self.key))
            .bind_int("@seconds", self.after_seconds)
    }
}
