//! The ending that all forms of `send` share: an error if the dialog has failed, and a warning if messages are held.
//!
//! The server accepts a message before it delivers it, and may record a failure only later. So the catalog is read too.

use crate::admin::destinations::{Destination, Target};
use crate::cli::exit::CliError;
use crate::cli::schedule::previous::is_target_missing;
use crate::cli::{short_name, terminal};
use crate::client::{Broker, ConversationHandle, ConversationState, Error, MessageKind};
use crate::diagnosis::is_held_by_failure;

/// How many messages of a failed conversation are searched for its Error, which overtakes the others.
const PEEKED: u32 = 10;

/// A user who leaves out FROM makes the body the target.
const ARGUMENTS: &str = "the arguments of `send` are FROM TO [BODY]";
const SEE_DOCTOR: &str = "see `ssbroker doctor`";

/// Why messages have not arrived.
pub(super) enum Trouble {
    /// They never will.
    Failed(String),
    /// They arrive when the cause is fixed.
    Held(String),
}

/// Reports the outcome of a check.
pub(super) fn report(checked: Result<Option<Trouble>, Error>) -> Result<(), CliError> {
    match checked {
        Ok(None) => {}
        Ok(Some(Trouble::Failed(text))) => return Err(CliError::failed(text)),
        Ok(Some(Trouble::Held(text))) => terminal::remark(format_args!("warning: {text}")),
        // The messages are sent, so a failure of the check must not make the caller send them again.
        Err(error) => terminal::remark(format_args!("warning: sent, but cannot check the delivery: {error}")),
    }
    Ok(())
}

/// Checks one conversation. `typed` is its destination if this command has begun it.
pub(super) async fn of_conversation(
    broker: &Broker,
    conversation: ConversationHandle,
    typed: Option<&Destination>,
) -> Result<Option<Trouble>, Error> {
    let status = broker.admin().undelivered(conversation).await?;
    if status.state == Some(ConversationState::Conversing) && status.pending == Some(0) {
        return Ok(None);
    }
    let destination = match typed {
        Some(typed) => Some(typed.clone()),
        // The catalog hides a conversation from some logins that can send on it.
        None => broker.admin().destination_of(conversation).await.ok(),
    };

    // A login that cannot see the state may still get the reason.
    if status.state == Some(ConversationState::Failed) || is_held_by_failure(&status.reason) {
        let cause = match &destination {
            Some(destination) => cause_of_failure(broker, conversation, destination).await,
            None => None,
        };
        return Ok(Some(Trouble::Failed(format!(
            "the conversation has failed: {}; its undelivered messages stay in the transmission queue",
            cause.as_deref().unwrap_or("read its Error message on the queue of the sending service")
        ))));
    }
    match &destination {
        Some(destination) => of_destination(broker, destination, &status.reason).await,
        None if status.reason.is_empty() => Ok(None),
        None => Ok(Some(Trouble::Held(format!("messages are not delivered yet: {}", status.reason)))),
    }
}

/// Checks a destination. `reason` is why the server holds messages for it, or empty.
pub(super) async fn of_destination(
    broker: &Broker,
    destination: &Destination,
    reason: &str,
) -> Result<Option<Trouble>, Error> {
    let to = &destination.to;
    let target = broker.admin().target(to).await?;
    if let Some(cause) = wrong_contract(destination, &target) {
        return Ok(Some(Trouble::Failed(format!("no message can be delivered: {cause}"))));
    }

    let mut parts = Vec::new();
    let reason = Some(reason.trim().trim_end_matches('.')).filter(|reason| !reason.is_empty());
    // The server's reason for a disabled queue does not mention the queue.
    if let Some(reason) = target.obstacle.or(reason) {
        parts.push(format!("messages to \"{to}\" are not delivered yet: {reason}"));
    }
    if let Some(text) = unknown_target(broker, destination, &target).await? {
        parts.push(text);
    } else if parts.is_empty() {
        return Ok(None);
    } else if target.is_known || target.sees_all {
        parts.push(SEE_DOCTOR.to_owned());
    } else {
        parts.push(format!("{ARGUMENTS}; {SEE_DOCTOR}"));
    }
    Ok(Some(Trouble::Held(parts.join("; "))))
}

/// Prints what the catalog shows to be wrong with the destination of rejected messages.
pub(super) async fn explain_rejection(broker: &Broker, destination: &Destination) {
    let Ok(target) = broker.admin().target(&destination.to).await else { return };
    if let Some(cause) = wrong_contract(destination, &target) {
        terminal::remark(cause);
    } else if let Ok(Some(text)) = unknown_target(broker, destination, &target).await {
        terminal::remark(text);
    }
}

/// Names the service that the user may have meant, if the target is certainly unknown. It prints a tip for a job queue.
async fn unknown_target(
    broker: &Broker,
    destination: &Destination,
    target: &Target,
) -> Result<Option<String>, Error> {
    let admin = broker.admin();
    let to = &destination.to;
    let is_unknown = !target.is_known
        && (target.sees_all || is_target_missing(broker, &destination.from, to).await)
        && !admin.is_in_other_database(to).await?;
    if !is_unknown {
        return Ok(None);
    }

    short_name::suggest_adding(broker, &[to.as_str()]).await;
    let advice = match admin.meant_target(destination).await? {
        Some(name) => format!("did you mean \"{name}\"?"),
        None => SEE_DOCTOR.to_owned(),
    };
    Ok(Some(format!("{}; {ARGUMENTS}; {advice}", target.not_found(to))))
}

/// Returns `None` if the login may not read the cause, or if a reader has taken the Error message.
async fn cause_of_failure(
    broker: &Broker,
    conversation: ConversationHandle,
    destination: &Destination,
) -> Option<String> {
    if let Some(cause) = rejected_contract(broker, destination).await {
        return Some(cause);
    }
    let queue = broker.queue_of(&*destination.from).await.ok()?;
    let messages = broker.peek(queue, Some(conversation), PEEKED).await.ok()?;
    messages.into_iter().find_map(|message| match message.kind {
        MessageKind::Error(error) => Some(error.to_string()),
        _ => None,
    })
}

/// Names the contracts of a target that is known to reject the sender's.
async fn rejected_contract(broker: &Broker, destination: &Destination) -> Option<String> {
    wrong_contract(destination, &broker.admin().target(&destination.to).await.ok()?)
}

fn wrong_contract(destination: &Destination, target: &Target) -> Option<String> {
    let contract = destination.contract.as_ref()?;
    if !target.refuses(contract) {
        return None;
    }
    let accepted = target.contracts.as_ref()?;
    let advice = if accepted.is_empty() {
        "it has no contract, so it can only send".to_owned()
    } else {
        format!("use --contract with \"{}\"", accepted.join("\" or \""))
    };
    Some(format!("the service \"{}\" does not accept the contract \"{contract}\" ({advice})", destination.to))
}
