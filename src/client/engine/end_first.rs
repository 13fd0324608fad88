//! After which messages a consumer ends a conversation, for peers that wait for that end.

use super::delivery::DeliveryRef;
use crate::client::conversation::guard::EndRule;
use crate::client::error::Result;
use crate::client::values::{Message, MessageTypeName};

/// The activator's `end`, and `--end` and `--end-on` of `receive`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum EndFirst {
    #[default]
    Never,
    Each,
    On(MessageTypeName),
}

impl EndFirst {
    /// The warning for an end whose dialog may be shared.
    pub(crate) const UNKNOWN_INITIATOR: &str = "cannot inspect the initiator of a conversation that this consumer ends \
        first; if its sender reuses dialogs, as ssbroker's senders do, the end can delete messages; for an initiator \
        in this database, run sql/07-sending.sql; in another one of this server, run the script of \
        `ssbroker setup print grants` with both databases and logins; on another server, keep the target separate";

    /// Asks for the end if this message calls for it. Call it only after a success, which is what a plain end tells the
    /// peer.
    pub(crate) fn after_success(&self, delivery: &DeliveryRef<'_>) -> Result<()> {
        if self.follows(delivery.message) {
            delivery.scope.end(delivery.message.conversation, EndRule::Requested)?;
        }
        Ok(())
    }

    /// Whether a message only marks the end of its stream, and so is no work for a handler.
    pub(crate) fn is_marker(&self, message: &Message) -> bool {
        matches!(self, Self::On(_)) && self.follows(message) && message.body.is_empty()
    }

    fn follows(&self, message: &Message) -> bool {
        match self {
            Self::Never => false,
            Self::Each => message.is_user_message(),
            Self::On(name) => message.message_type == name.as_str(),
        }
    }
}
