//! The messages that closing a pool could not deliver, and the error that reports them. No I/O.

use std::time::Duration;

use crate::client::error::{CREATE_TABLES, Error, ErrorKind, Result};
use crate::client::send::DeliveryStatus;
use crate::client::send::delivery_status::UntrackedStatus;
use crate::client::send::dialog_pool::state::MovedMessages;
use crate::client::values::counted;

/// How a login gets to see pending messages.
pub(crate) const SEE_PENDING: &str = "create ssbroker.count_pending with sql/07-sending.sql and sql/18-roles.sql, and \
     add its user to the role ssbroker_sender; without the pump, do not deny it VIEW DEFINITION";

/// Counts of messages that were not delivered.
#[derive(Debug, Default)]
pub(crate) struct Undelivered {
    /// In the transmission queue, and may still be delivered or sent again.
    waiting: u64,
    /// In the pump's log, and not only waiting for the target to receive an earlier one.
    with_pump: u64,
    /// Dialogs with waiting messages that this login cannot count.
    hidden: u64,
    /// Dialogs of which this login cannot see whether anything waits.
    unknown: u64,
    /// Destinations that the pool has forgotten before their messages were known to be delivered.
    pub(crate) forgotten: u64,
    /// In the transmission queue on failed dialogs, with no table to keep them.
    stuck: u64,
    pub(crate) unsent: MovedMessages,
    /// The server's reason for one of the waiting messages.
    reason: String,
}

impl Undelivered {
    /// Adds the pending messages of a dialog. `is_stuck`: it has failed and cannot be repaired.
    pub(crate) fn add(&mut self, status: DeliveryStatus, is_stuck: bool) {
        match status.pending {
            Some(pending) if is_stuck => self.stuck += pending,
            Some(pending @ 1..) => self.waiting += pending,
            None if !is_stuck && !status.reason.is_empty() => self.hidden += 1,
            None => return self.unknown += 1,
            Some(0) => return,
        }
        self.reason = status.reason;
    }

    /// Adds the pending messages of a whole destination.
    pub(crate) fn add_destination(
        &mut self,
        UntrackedStatus { mut delivery, with_pump, .. }: UntrackedStatus,
    ) {
        if with_pump > 0 {
            self.with_pump += with_pump;
            self.reason.clone_from(&delivery.reason);
        }
        delivery.pending = delivery.pending.map(|pending| pending.saturating_sub(with_pump));
        self.add(delivery, false);
    }

    /// Whether waiting can help.
    pub(crate) fn may_arrive(&self) -> bool {
        self.waiting + self.with_pump + self.hidden > 0
    }

    /// Whether the dialogs that were added are known to have no pending messages.
    pub(crate) fn has_none_pending(&self) -> bool {
        self.waiting + self.with_pump + self.hidden + self.unknown + self.stuck == 0
    }

    /// An error with the counts, unless everything was delivered.
    pub(crate) fn into_result(self, timeout: Duration) -> Result<()> {
        let Self { waiting, with_pump, hidden, stuck, .. } = self;
        let MovedMessages { known: unsent, possible, lost } = self.unsent;

        let reason = if self.reason.is_empty() { String::new() } else { format!(" ({})", self.reason) };
        let still_waiting = format!("still in the transmission queue after {timeout:?}{reason}");
        let moved = |count: u64| match count {
            1 => "1 message was moved to ssbroker.unsent".to_owned(),
            _ => format!("{count} messages were moved to ssbroker.unsent"),
        };
        let are = if waiting == 1 { "is" } else { "are" };
        let stay = if stuck == 1 { "of a failed dialog stays" } else { "of failed dialogs stay" };

        let parts = [
            (
                lost,
                format!(
                    "the target has discarded {}, because other code had ended its side of the dialog, as on a disabled queue",
                    counted(lost, "message")
                ),
            ),
            (waiting, format!("{} {are} {still_waiting}", counted(waiting, "message"))),
            (
                with_pump,
                format!(
                    "the pump has not sent {} after {timeout:?}{reason}; see `ssbroker doctor`",
                    counted(with_pump, "message")
                ),
            ),
            (hidden, format!("messages of {} are {still_waiting}", counted(hidden, "dialog"))),
            (unsent, format!("{}; see `ssbroker unsent list`", moved(unsent))),
            (
                possible,
                format!(
                    "{} from other dialogs to the same destination, \
                     on which another process may have resent this pool's messages; see `ssbroker unsent list`",
                    moved(possible)
                ),
            ),
            (
                stuck,
                format!(
                    "{} {stay} in the transmission queue; create ssbroker.unsent \
                     with sql/07-sending.sql or {CREATE_TABLES} to keep them; if that table exists, add the login's user \
                     to the role ssbroker_sender",
                    counted(stuck, "message")
                ),
            ),
        ];

        let parts: Vec<String> =
            parts.into_iter().filter(|(count, _)| *count > 0).map(|(_, text)| text).collect();
        if parts.is_empty() {
            return unconfirmed(self.unknown, self.forgotten);
        }

        let kind = if lost + unsent + possible + stuck > 0 {
            ErrorKind::MessageRefused
        } else {
            ErrorKind::Transient
        };
        Err(Error::new(kind, format!("not every message was delivered: {}", parts.join("; "))))
    }
}

/// No message is known to be undelivered. That is a success only if none can be pending unseen.
fn unconfirmed(dialogs: u64, destinations: u64) -> Result<()> {
    let why = match (dialogs, destinations) {
        (0, 0) => return Ok(()),
        (0, _) => format!(
            "the pool has forgotten {destinations} unused destinations whose messages may be pending; see `ssbroker doctor`"
        ),
        _ => {
            format!("this login cannot see whether messages of {dialogs} dialogs are pending; {SEE_PENDING}")
        }
    };
    Err(Error::new(
        ErrorKind::PendingUnknown,
        format!("no message is lost, but delivery is not confirmed: {why}"),
    ))
}
