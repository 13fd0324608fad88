//! Whether the lines of `send --lines` share a dialog, and what to tell the user about that.

use std::time::Duration;

use crate::admin::destinations::Destination;
use crate::cli::terminal;
use crate::client::send::dialog_pool::{Choice, Sharing};
use crate::client::statements::slots::rule::Rule;
use crate::client::{Broker, ConversationHandle, ConversationState, Error};

/// How often the rule is read while an error may pass, such as a lock of an upgrade.
const MAX_READS: u32 = 20;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Whether the target needs a dialog for each line. If so, it says that.
pub(super) async fn must_separate(broker: &Broker, to: &str) -> Result<bool, Error> {
    let rule = read_rule(broker, to).await?;
    let is_separate = Sharing::UnlessSeparate.choose(rule) == Choice::Separate;
    if is_separate {
        terminal::remark(format_args!(
            "{to} is separate (see ssbroker.set_target), so each line gets its own dialog; only --key keeps their order"
        ));
    }
    Ok(is_separate)
}

async fn read_rule(broker: &Broker, to: &str) -> Result<Rule, Error> {
    let mut reads = 1;
    loop {
        match broker.admin().reader_of_service(to).await {
            Err(error) if error.is_retryable() && reads < MAX_READS => {
                terminal::remark(format_args!("cannot read whether {to} is separate, trying again: {error}"));
                tokio::time::sleep(RETRY_DELAY).await;
                reads += 1;
            }
            reader => return Ok(reader?.rule),
        }
    }
}

/// Warns if other code may end the one dialog before all its lines are read.
pub(super) async fn warn_of_risk(broker: &Broker, destination: &Destination) -> Result<(), Error> {
    let Destination { from, to, .. } = destination;
    let target = broker.admin().reader_of_service(to).await?;
    if target.is_trusted {
        return Ok(());
    }

    let reader = if let Some(procedure) = target.procedure {
        format!("the target's activation procedure {procedure}")
    } else if let Some(procedure) = broker.admin().reader_of_service(from).await?.procedure {
        format!("the activation procedure {procedure} on the sender's queue")
    } else if target.rule == Rule::Unknown {
        "its reader, which is unknown (see ssbroker.set_target),".to_owned()
    } else {
        return Ok(());
    };
    terminal::remark(format_args!(
        "warning: all lines to {to} share one dialog, and {reader} may end it. Ending the conversation deletes its \
         unread messages; --dialog-per-message avoids that"
    ));
    Ok(())
}

/// Warns if other code has ended the lines' dialog. That is no error, because a reader may end it after the last line,
/// and nothing shows how many lines it has received.
pub(super) async fn warn_if_ended(broker: &Broker, conversation: ConversationHandle) {
    use ConversationState::{Closed, DisconnectedInbound, DisconnectedOutbound};

    // The check of the delivery comes next, and reports a status that cannot be read.
    let Ok(status) = broker.admin().undelivered(conversation).await else { return };
    if matches!(status.state, Some(DisconnectedInbound | DisconnectedOutbound | Closed)) {
        terminal::remark(format_args!(
            "warning: other code has ended conversation {}, so lines may be lost. Check what the target has handled; \
             --dialog-per-message protects the lines from a reader that ends each conversation",
            conversation.as_uuid()
        ));
    }
}
