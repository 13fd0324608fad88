//! Replaces a dialog that has ended or failed: finds the cause, resends the pending messages or records them as unsent,
//! and ends our side.
//!
//! All of it is one transaction. It takes the Error or EndDialog message out of our queue, so that the cause
//! is read once; pending messages go in order to a new dialog; and END CONVERSATION, which deletes them from
//! the transmission queue, commits with that. A crash at any point leaves either the old dialog with its
//! messages, or the new one.

use super::cause::{self, Cause, DialogState, Resend};
use crate::client::connect::Session;
use crate::client::conversation;
use crate::client::conversation::guard::{self, Ending};
use crate::client::conversation::outcome::{SendOutcome, cause_of_roll_back};
use crate::client::conversation::pending::Access;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::runtime::Instant;
use crate::client::send::delivery_status;
use crate::client::send::dialog_pool::state::dialogs::Standing;
use crate::client::send::dialog_pool::{Pool, groups};
use crate::client::statements::slots::Origin;
use crate::client::statements::{self, DialogSpec, Opening, Scope};
use crate::client::values::{
    ConversationHandle, ConversationState, Message, MessageKind, MessageTypeName, OutgoingMessage, QueueName,
    Row, ServiceName,
};

/// The savepoint that undoes a resend whose rejected messages cannot be kept.
const BEFORE_RESEND: &str = "ssb_before_resend";

/// The result of repairing a dialog that rejected a message.
#[derive(Debug)]
pub(crate) enum Replaced {
    /// It accepts messages after all.
    Alive,
    /// There is no such conversation any more, hence nothing was pending.
    Gone,
    /// It was ended.
    Ended(EndedDialog),
    /// It has ended or failed, but was left open because replies are unread. Nothing was sent again.
    Unread(Cause),
    /// It has ended or failed, but was left open because its pending messages could not be saved. The string gives the
    /// reason.
    Stuck(Cause, &'static str),
}

/// The outcomes of the pending messages of a dialog that was ended.
#[derive(Debug, Default)]
pub(crate) struct EndedDialog {
    /// The new dialog, if messages were sent again.
    pub(crate) successor: Option<ConversationHandle>,
    /// How the successor was obtained, if it is the dialog of a slot.
    pub(crate) origin: Option<Origin>,
    /// The code of its Error message, if it had one.
    pub(crate) code: Option<i32>,
    pub(crate) resent: u64,
    pub(crate) unsent: u64,
    /// Its row in the table of a shared pool, by route and slot, if it has one.
    pub(crate) place: Option<(i64, i32)>,
    /// The type of the last pending message, which shows whether that was the end-of-stream message.
    pub(crate) ends_with: Option<MessageTypeName>,
}

/// The result of trying to end a dialog.
enum EndAttempt {
    Done(EndedDialog),
    /// The dialog has unread messages in the queue.
    Unread,
    /// This login cannot see the pending messages.
    Unseen,
    /// Some messages cannot be resent, and there is no table to store them in.
    Unkept,
}

impl Pool {
    /// Replaces a dialog that rejected a message. With [`Scope::Own`] in a transaction of its own.
    pub(crate) async fn replace(
        &self,
        session: &mut Session,
        scope: Scope,
        spec: &DialogSpec,
        dialog: ConversationHandle,
    ) -> Result<Replaced> {
        if scope == Scope::Own {
            session.begin().await?;
        }
        let replaced = match self.replace_joined(session, spec, dialog).await {
            Ok(Replaced::Ended(ended)) => Ok(Replaced::Ended(ended)),
            // Roll back only to the savepoint before RECEIVE, so that this does not count towards poison message
            // detection on our own queue.
            Ok(other) => session.rollback_to(statements::BEFORE_CAUSE).await.map(|()| other),
            Err(error) => {
                give_back(session).await;
                Err(error)
            }
        };
        if scope == Scope::Own {
            match &replaced {
                Ok(_) => session.commit().await?,
                Err(_) => close_failed(session).await,
            }
        }
        replaced.map_err(|error| error.during(format!("replacing dialog {dialog}")))
    }

    async fn replace_joined(
        &self,
        session: &mut Session,
        spec: &DialogSpec,
        dialog: ConversationHandle,
    ) -> Result<Replaced> {
        let queue = self.queue_of(session, &spec.from, dialog).await?;
        let kinds = match session.batch(&statements::take_cause(&queue, dialog)).await {
            Ok(results) => results.into_rows().into_iter().map(kind).collect::<Result<Vec<_>>>()?,
            Err(error) if error.dialog_is_over() => return Ok(Replaced::Gone),
            Err(error) => return Err(error),
        };
        let state = delivery_status::undelivered(session, dialog).await?.state.map(ConversationState::code);
        // Another process has ended it.
        if matches!(state, Some("DO" | "CD")) {
            return Ok(Replaced::Gone);
        }
        let all = kinds.len() < statements::CAUSE_MESSAGES as usize;
        match cause::judge(&kinds, all, state, &self.options.also_resend) {
            DialogState::Alive => Ok(Replaced::Alive),
            DialogState::Unread(cause) => Ok(Replaced::Unread(cause)),
            DialogState::Over(cause) => {
                match self.end_or_leave_open(session, &queue, spec, dialog, cause.clone()).await {
                    Err(error) if error.kind() == ErrorKind::PermissionDenied && groups::is_of_slot(spec) => {
                        Ok(Replaced::Stuck(
                            cause,
                            "only the user that began it, or a member of db_owner, may end it",
                        ))
                    }
                    replaced => replaced,
                }
            }
        }
    }

    /// Ends a dialog that has ended or failed, in the open transaction. Leaves it open, and changes nothing, if that
    /// would delete a message.
    pub(crate) async fn end_or_leave_open(
        &self,
        session: &mut Session,
        queue: &QueueName,
        spec: &DialogSpec,
        dialog: ConversationHandle,
        cause: Cause,
    ) -> Result<Replaced> {
        Ok(match end_dialog(session, queue, &groups::to_begin(spec, true), dialog, &cause).await? {
            EndAttempt::Done(ended) => {
                log_end(dialog, &cause, &ended);
                Replaced::Ended(EndedDialog { code: cause.code, ..ended })
            }
            EndAttempt::Unread => Replaced::Unread(cause),
            EndAttempt::Unseen if !self.options.leave_unknown_pending => return Err(unreadable(&cause)),
            EndAttempt::Unseen => Replaced::Stuck(cause, "this login cannot see its pending messages"),
            EndAttempt::Unkept => {
                Replaced::Stuck(cause, "its pending messages need the table of sql/07-sending.sql")
            }
        })
    }

    /// Records that a dialog has ended or failed but stays open, and logs that once.
    pub(crate) fn leave_open(
        &self,
        dialog: ConversationHandle,
        spec: &DialogSpec,
        standing: Standing,
        cause: &Cause,
        why: &str,
    ) {
        self.places.forget(dialog);
        let mut dialogs = self.dialogs();
        if dialogs.is_foreign(dialog) {
            return;
        }
        let is_new = dialogs.aside(dialog).is_none_or(|known| known.standing != standing);
        dialogs.count_error(dialog, cause.code);
        dialogs.left_open(dialog, spec, standing, Instant::now());
        drop(dialogs);
        if is_new {
            let (code, cause) = (cause.code, cause.reason.as_str());
            tracing::warn!(%dialog, code, cause, why, "a dialog of the pool is over and was left open");
        }
    }

    /// The queue of a dialog of one of our services. The result is cached if this login can see the service.
    pub(crate) async fn queue_of(
        &self,
        session: &mut Session,
        service: &ServiceName,
        dialog: ConversationHandle,
    ) -> Result<QueueName> {
        if let Some(queue) = self.known_queue(service) {
            return Ok(queue);
        }
        let queue = match conversation::queue_of(session, service).await {
            Err(error) if error.kind() == ErrorKind::ObjectMissing => {
                return conversation::hidden_queue::find(session, dialog).await;
            }
            queue => queue?,
        };
        self.learn_queue(service, &queue);
        Ok(queue)
    }
}

/// Messages that will not arrive are an error for an operator to investigate.
fn log_end(dialog: ConversationHandle, cause: &Cause, ended: &EndedDialog) {
    let (resent, unsent, code, cause) = (ended.resent, ended.unsent, cause.code, cause.reason.as_str());
    if unsent > 0 {
        tracing::error!(
            %dialog, code, cause, resent, unsent,
            "a dialog of the pool failed, and messages were not delivered; see `ssbroker unsent list`"
        );
    } else if code.is_some() {
        tracing::warn!(%dialog, code, cause, resent, "a dialog of the pool failed and was ended");
    } else {
        tracing::info!(%dialog, cause, resent, "a dialog of the pool was over and was ended");
    }
}

/// Undoes a failed repair. There may be nothing to roll back, so only the first error is reported.
async fn give_back(session: &mut Session) {
    if !session.is_clean() {
        return;
    }
    if let Err(error) = session.rollback_to(statements::BEFORE_CAUSE).await {
        tracing::debug!(%error, "a failed repair had received nothing, or doomed its transaction");
    }
}

/// Closes the transaction of a failed repair. The received messages are already back in the queue, so a commit does not
/// count towards poison message detection. A doomed transaction can only be rolled back.
async fn close_failed(session: &mut Session) {
    let committed = session.is_clean() && session.commit().await.is_ok();
    if !committed
        && session.is_clean()
        && let Err(error) = session.rollback_if_open().await
    {
        tracing::debug!(%error, "the connection of a failed repair is closed");
    }
}

/// The guard is asked first, so that nothing is sent again from a dialog that has to stay open.
async fn end_dialog(
    session: &mut Session,
    queue: &QueueName,
    spec: &DialogSpec,
    dialog: ConversationHandle,
    cause: &Cause,
) -> Result<EndAttempt> {
    match guard::attempt(session, queue, dialog, &cause.rule, false).await?.ending {
        Ending::Ended => return Ok(EndAttempt::Done(EndedDialog::default())),
        Ending::Unread => return Ok(EndAttempt::Unread),
        // The caller knows that the dialog has ended or failed, so "active" means that this login cannot see the
        // endpoint.
        Ending::Active => return Ok(EndAttempt::Unseen),
        Ending::Pending => {}
    }
    let access = Access::read(session).await?;
    if !access.sees_pending() {
        return Ok(EndAttempt::Unseen);
    }
    session.save(BEFORE_RESEND).await?;
    let mut ended = EndedDialog::default();
    let mut after = -1;
    loop {
        let page = access.read_page(session, dialog, after).await?;
        let Some(last) = page.last() else { break };
        let rejected = match cause.resend {
            Resend::All => 0,
            Resend::AllButFirst => usize::from(after < 0),
            Resend::Nothing => page.len(),
        };
        after = last.0;
        ended.ends_with = Some(last.1.message_type.clone());
        let (rejected, others) = page.split_at(rejected);
        let mut refused: Vec<_> =
            rejected.iter().map(|each| (each, cause.code, cause.reason.clone())).collect();
        if !others.is_empty() {
            refused.extend(resend(session, spec, others, &mut ended).await?);
        }
        if !refused.is_empty() && !access.keeps_unsent {
            session.rollback_to(BEFORE_RESEND).await?;
            return Ok(EndAttempt::Unkept);
        }
        ended.unsent += refused.len() as u64;
        for ((sequence, message), code, reason) in refused {
            let note = statements::note_unsent(spec, Some((dialog, *sequence)), message, code, &reason);
            session.execute(&note).await?;
        }
    }
    if guard::attempt(session, queue, dialog, &cause.rule, true).await?.ending != Ending::Ended {
        session.rollback_to(BEFORE_RESEND).await?;
        return Ok(EndAttempt::Unread);
    }
    Ok(EndAttempt::Done(ended))
}

/// A message that cannot be resent, with its sequence number, the error code and the error text.
type Refused<'p> = (&'p (i64, OutgoingMessage), Option<i32>, String);

/// Resends a page of messages. The first message begins the new dialog. Returns the messages that were rejected.
async fn resend<'p>(
    session: &mut Session,
    spec: &DialogSpec,
    page: &'p [(i64, OutgoingMessage)],
    ended: &mut EndedDialog,
) -> Result<Vec<Refused<'p>>> {
    let opening = ended.successor.map_or(Opening::Begin(spec), Opening::Existing);
    let messages: Vec<&OutgoingMessage> = page.iter().map(|(_, message)| message).collect();
    let answer = conversation::send_many(session, Scope::Joined, opening, &messages).await?;
    if answer.rolled_back {
        return Err(doomed(answer.outcomes));
    }
    (ended.successor, ended.origin) = (answer.conversation, ended.origin.or(answer.origin));
    ended.resent += answer.outcomes.iter().filter(|outcome| outcome.is_sent()).count() as u64;
    let refused = answer.outcomes.into_iter().zip(page).filter_map(|(outcome, each)| {
        let error = outcome.into_result().err()?;
        let code = error.server_number().and_then(|number| i32::try_from(number).ok());
        Some((each, code, error.to_string()))
    });
    Ok(refused.collect())
}

fn kind(row: Row) -> Result<MessageKind> {
    Message::from_row(row).map(|message| message.kind)
}

fn unreadable(cause: &Cause) -> Error {
    let text = format!(
        "it is over ({}), and only members of db_owner, or whoever may run the procedures of \
         sql/07-sending.sql, see what is still pending on it",
        cause.reason
    );
    Error::new(ErrorKind::PendingUnknown, text)
}

/// The error for a doomed resend. A transient error such as a deadlock is returned unchanged, so that the repair is
/// retried.
fn doomed(outcomes: Vec<SendOutcome>) -> Error {
    let error =
        Error::new(ErrorKind::TransactionDoomed, "sending pending messages again doomed the transaction");
    match cause_of_roll_back(outcomes) {
        Some(cause) if cause.kind() == ErrorKind::Transient => cause,
        Some(cause) => error.with_cause(cause),
        None => error,
    }
}
