//! Clears the state that a handler may have left on a session, such as `SESSION_CONTEXT` or a session lock.
//!
//! A flag in the header of a request makes the server reset the session first, and keep its transaction (MS-TDS
//! 2.2.3.1.2, RESETCONNECTIONSKIPTRAN). So a reset needs no request of its own. This is documented, not measured.

use super::Session;
use crate::client::error::Result;
use crate::client::statements::{self, Statement, group_locks};
use crate::client::values::ConversationGroup;

/// Whether a session needs a reset, and what has to be restored after one.
#[derive(Debug, Default)]
pub(super) struct Reset {
    is_needed: bool,
    /// Whether the session impersonates a user. The server would answer a reset by closing the connection.
    is_impossible: bool,
    /// Whether the server's defaults are known to equal the library's session settings.
    keeps_settings: bool,
    held_group: Option<ConversationGroup>,
}

impl Reset {
    pub(super) fn new(is_impersonating: bool) -> Self {
        Self { is_impossible: is_impersonating, ..Self::default() }
    }
}

impl Session {
    /// Takes the lock of a group for as long as the session lasts.
    pub(crate) async fn hold_group(&mut self, group: ConversationGroup) -> Result<()> {
        self.reset.held_group = Some(group);
        self.execute(&group_locks::hold_group(group)).await.map(drop)
    }

    /// Records that a handler runs this statement.
    pub(crate) fn note_handler_statement(&mut self, statement: &Statement<'_>) {
        self.reset.is_needed = self.reset.is_needed || statements::may_leave_state(statement.text());
    }

    /// Makes the next request start on a clean session, if a handler may have left state. The session is unusable if
    /// its own settings cannot be restored.
    pub(crate) async fn clear_handler_state(&mut self) {
        if std::mem::take(&mut self.reset.is_needed) && !self.reset.is_impossible && self.is_clean() {
            self.stream.reset_with_next_request();
            if Box::pin(self.restore()).await.is_err() {
                self.condemn();
            }
        }
    }

    /// With the usual defaults of a server, only the first reset of a session sends a request.
    async fn restore(&mut self) -> Result<()> {
        if let Some(group) = self.reset.held_group {
            self.hold_group(group).await?;
        }
        if !self.reset.keeps_settings {
            let results = self.batch(statements::SETTINGS_AFTER_RESET).await?;
            let differences = results.first_row().map(|row| row.get::<i32>("differences")).transpose()?;
            self.reset.keeps_settings = differences == Some(0);
        }
        Ok(())
    }
}
