//! The delivery status of sent messages: delivered, pending with a reason, or failed.
//!
//! SEND succeeds when the server accepts a message, which is before its delivery. An unknown target service or a
//! disabled broker shows only in this status. These queries are read-only.

use crate::client::connect::Session;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::statements::slots::targets::{Counted, separate_status};
use crate::client::statements::{self, DialogSpec, Statement};
use crate::client::values::{ConversationGroup, ConversationHandle, ConversationState, Row, SqlDateTime};

/// How many conversations one request asks about. A request can have at most 2,100 parameters.
const MOST_HANDLES: usize = 500;

/// The delivery status of the messages that were sent on a conversation.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DeliveryStatus {
    /// The state of our endpoint; `None` when this login sees none, because both sides ended, it never existed, or the
    /// login has no permission on its queue.
    pub state: Option<ConversationState>,
    /// How many messages wait in `sys.transmission_queue`; `None` if this login cannot see them. That needs db_owner,
    /// or EXECUTE on `ssbroker.count_pending` of `sql/07-sending.sql`.
    pub pending: Option<u64>,
    /// The server's reason why the last delivery attempt failed. Empty if it did not fail or there was no attempt.
    pub reason: String,
    /// Whether an endpoint can exist although `state` is `None`.
    may_be_hidden: bool,
}

impl DeliveryStatus {
    /// Whether the peer has ended the conversation or it has failed, so that nothing more is delivered.
    pub(crate) fn is_finished(&self) -> bool {
        self.state.is_some_and(ConversationState::is_finished)
    }

    /// Whether this login sees no endpoint, although one may exist.
    pub(crate) fn may_be_hidden(&self) -> bool {
        self.state.is_none() && self.may_be_hidden
    }

    /// Whether everything sent so far has reached the target, as far as this login can know. A conversation
    /// that failed or is gone did not deliver what was pending on it.
    #[must_use]
    pub fn is_delivered(&self) -> Option<bool> {
        match (self.state, self.pending) {
            (None, pending) if self.may_be_hidden => {
                (pending.is_some_and(|count| count > 0) || !self.reason.is_empty()).then_some(false)
            }
            (Some(ConversationState::Failed) | None, _) => Some(false),
            (Some(_), Some(pending)) => Some(pending == 0),
            // Any failed attempt leaves its reason until a later one succeeds.
            (Some(_), None) => (!self.reason.is_empty()).then_some(false),
        }
    }
}

/// The conversation group of our side of a conversation.
pub(crate) async fn group_of(
    session: &mut Session,
    conversation: ConversationHandle,
) -> Result<Option<ConversationGroup>> {
    let results = session.execute(&statements::group_of(conversation)).await?;
    results.first_row().map(|row| row.get("conversation_group_id")).transpose()
}

/// The status of a conversation, counting only the application's messages as pending.
pub(crate) async fn undelivered(
    session: &mut Session,
    conversation: ConversationHandle,
) -> Result<DeliveryStatus> {
    read_status(session, &statements::undelivered(conversation)).await
}

/// One of several dialogs that were read together.
pub(crate) struct DialogStatus {
    pub(crate) dialog: ConversationHandle,
    pub(crate) status: DeliveryStatus,
    /// How many of its messages have not reached its target, if the catalog shows that.
    pub(crate) not_arrived: Option<u64>,
}

/// Like [`undelivered`], for many dialogs. With `compares`, a login that cannot see pending messages looks for the
/// target's endpoints instead.
pub(crate) async fn of_each(
    session: &mut Session,
    dialogs: &[ConversationHandle],
    compares: bool,
) -> Result<Vec<DialogStatus>> {
    let mut found = Vec::new();
    for some in dialogs.chunks(MOST_HANDLES) {
        for row in session.execute(&statements::undelivered_of_each(some, compares)).await?.into_rows() {
            let not_arrived = read_count(&row, "not_arrived")?;
            found.push(DialogStatus { dialog: row.get("handle")?, status: status_in(&row)?, not_arrived });
        }
    }
    if found.len() != dialogs.len() {
        return Err(no_status());
    }
    Ok(found)
}

/// Runs a statement that returns the status of a conversation.
pub(crate) async fn read_status(session: &mut Session, statement: &Statement<'_>) -> Result<DeliveryStatus> {
    let results = session.execute(statement).await?;
    status_in(results.first_row().ok_or_else(no_status)?)
}

fn no_status() -> Error {
    Error::new(ErrorKind::Protocol, "the server did not return the status of a conversation")
}

pub(super) fn status_in(row: &Row) -> Result<DeliveryStatus> {
    let state = row.get::<Option<String>>("state")?;
    let reason: Option<String> = row.get("transmission_status")?;
    Ok(DeliveryStatus {
        state: state.as_deref().map(ConversationState::read).transpose()?,
        pending: read_pending(row)?,
        reason: reason.map(|text| text.trim_end().to_owned()).unwrap_or_default(),
        may_be_hidden: row.get::<Option<i32>>("sees_all")? != Some(1),
    })
}

/// How many messages are pending on these conversations.
///
/// # Errors
/// [`ErrorKind::PendingUnknown`] when this login may not know.
pub(crate) async fn count_pending(session: &mut Session, dialogs: &[ConversationHandle]) -> Result<u64> {
    let mut pending = 0;
    for some in dialogs.chunks(MOST_HANDLES) {
        let results = session.execute(&statements::count_pending(some)).await?;
        let known = results.first_row().map_or(Ok(None), read_pending)?;
        pending += known.ok_or_else(|| {
            Error::new(
                ErrorKind::PendingUnknown,
                "seeing pending messages needs db_owner, or ssbroker.count_pending (sql/07-sending.sql) and the role ssbroker_sender",
            )
        })?;
    }
    Ok(pending)
}

/// The messages of one dialog in `ssbroker.unsent`.
pub(crate) struct UnsentRows {
    pub(crate) dialog: ConversationHandle,
    /// Whether this login sees that our side is not ended.
    pub(crate) is_open: bool,
    /// Whether it is known to have failed with nothing pending.
    pub(crate) is_delivered: bool,
    pub(crate) count: u64,
    pub(crate) last_id: i64,
    /// How many others its target has discarded.
    pub(crate) lost: u64,
}

/// The unsent messages of each of these dialogs. It finds none if this login cannot count them.
pub(crate) async fn count_unsent(
    session: &mut Session,
    dialogs: &[ConversationHandle],
) -> Result<Vec<UnsentRows>> {
    let mut found = Vec::new();
    for some in dialogs.chunks(MOST_HANDLES) {
        for row in session.execute(&statements::count_unsent(some)).await?.into_rows() {
            found.push(UnsentRows {
                dialog: row.get("handle")?,
                is_open: row.get("is_open")?,
                is_delivered: row.get("is_delivered")?,
                count: row.get::<i64>("unsent")?.unsigned_abs(),
                last_id: row.get("last_unsent")?,
                lost: row.get::<i64>("lost")?.unsigned_abs(),
            });
        }
    }
    Ok(found)
}

/// The undelivered messages of all processes to a destination whose dialogs are too many to be checked one by one.
pub(crate) struct UntrackedStatus {
    pub(crate) delivery: DeliveryStatus,
    /// How many have moved to `ssbroker.unsent`.
    pub(crate) unsent: u64,
    /// The id of the last of those.
    pub(crate) last_unsent: i64,
    /// Whether the pending messages were counted only on the dialogs that this login sees.
    pub(crate) is_by_dialog: bool,
    /// How many of the pending messages wait in the pump's log.
    pub(crate) with_pump: u64,
}

/// Counts only the unsent messages after the id `after_unsent`, and may ignore pending ones from before `since`.
pub(crate) async fn of_destination(
    session: &mut Session,
    spec: &DialogSpec,
    counted: Counted,
    after_unsent: i64,
    since: Option<SqlDateTime>,
) -> Result<UntrackedStatus> {
    let results = session.execute(&separate_status(spec, counted, after_unsent, since)).await?;
    let row = results.first_row().ok_or_else(|| {
        Error::new(ErrorKind::Protocol, "the server did not return the number of pending messages")
    })?;
    let reason = row.get::<Option<String>>("reason")?.unwrap_or_default();
    // The pump's procedure has the second column, and the statement's own count the first.
    let has = |name: &str| row.columns().iter().any(|column| column == name);
    let is_by_dialog = has("is_by_dialog") && row.get("is_by_dialog")?;
    let with_pump = if has("with_pump") { row.get::<i64>("with_pump")?.unsigned_abs() } else { 0 };
    Ok(UntrackedStatus {
        delivery: DeliveryStatus { state: None, pending: read_pending(row)?, reason, may_be_hidden: false },
        unsent: row.get::<i64>("unsent")?.unsigned_abs(),
        last_unsent: row.get("last_unsent")?,
        is_by_dialog,
        with_pump,
    })
}

fn read_pending(row: &Row) -> Result<Option<u64>> {
    read_count(row, "pending")
}

fn read_count(row: &Row, column: &str) -> Result<Option<u64>> {
    Ok(row.get::<Option<i64>>(column)?.map(|count| u64::try_from(count).unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(state: Option<ConversationState>, pending: Option<u64>, reason: &str) -> DeliveryStatus {
        DeliveryStatus { state, pending, reason: reason.to_owned(), may_be_hidden: false }
    }

    #[test]
    fn delivered_is_known_only_as_far_as_pending_is() {
        let conversing = Some(ConversationState::Conversing);
        assert_eq!(status(conversing, Some(0), "").is_delivered(), Some(true));
        assert_eq!(status(conversing, Some(2), "no route").is_delivered(), Some(false));
        assert_eq!(status(conversing, None, "").is_delivered(), None);
        assert_eq!(status(conversing, None, "no route").is_delivered(), Some(false));
        assert_eq!(status(Some(ConversationState::Failed), Some(0), "").is_delivered(), Some(false));
        assert_eq!(status(None, None, "").is_delivered(), Some(false));
    }
}
