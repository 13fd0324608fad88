//! The line that a pool logs for each send, so that a message can be followed to its handler. It has no body and no key.

use std::fmt;

use crate::client::values::{ConversationHandle, ServiceName};

/// What has taken the messages.
#[derive(Clone, Copy, Debug)]
pub(super) enum Carrier {
    Dialog(ConversationHandle),
    /// The pump chooses their dialogs later.
    Pump,
    /// A dialog for each message, whose handles the caller does not have.
    Separate,
}

impl fmt::Display for Carrier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Dialog(dialog) => dialog.fmt(f),
            Self::Pump => f.write_str("pump"),
            Self::Separate => f.write_str("separate"),
        }
    }
}

pub(super) fn log_sent(service: &ServiceName, dialog: Carrier, has_key: bool, messages: usize) {
    if messages > 0 {
        tracing::debug!(%service, %dialog, has_key, messages, "sent");
    }
}
