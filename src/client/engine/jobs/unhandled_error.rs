//! The job of an Error message that no code of the user gets.

use super::super::shared::{Engine, guarded_end};
use crate::client::connect::Session;
use crate::client::conversation::guard::{EndReport, EndRule};
use crate::client::conversation::{Ending, errors};
use crate::client::error::Result;
use crate::client::statements::consuming;
use crate::client::values::{Message, MessageKind};

/// Stores the error in the job's transaction. Returns a report if this has also ended the conversation.
///
/// Pending messages take an error of Service Broker to `ssbroker.unsent`, but the request that commits a job cannot move
/// them. So that conversation is ended here, while the error is known.
pub(super) async fn keep(
    engine: &Engine,
    session: &mut Session,
    message: &Message,
) -> Result<Option<EndReport>> {
    engine.errors.keep(session, message).await?;
    let MessageKind::Error(error) = &message.kind else { return Ok(None) };
    if !errors::is_from_broker(message) {
        return Ok(None);
    }

    let conversation = message.conversation;
    let is_last_job =
        session.execute(&consuming::has_several_jobs(conversation)).await?.first_row().is_none();
    if is_last_job {
        let rule = EndRule::Failed(error.clone());
        let attempt = guarded_end(session, &engine.settings.queue, None, conversation, &rule).await?;
        let report = engine.report_of(attempt, &rule)?;
        if report.ending == Ending::Ended {
            return Ok(Some(report));
        }
    }

    engine.errors.keep_while_open(session, message).await?;
    Ok(None)
}
