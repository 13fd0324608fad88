//! The demo's last step: a handler rejects one extra request, and its Error message reaches the sender.
//!
//! The request has a dialog of its own, because ending a pooled dialog would delete its other messages. It is sent
//! after the replies have been verified, so it is in none of their counts.

use std::time::Duration;

use super::stage::Stage;
use crate::cli::digest::{REQUEST, REQUEST_TO_REJECT, request_body};
use crate::cli::exit::CliError;
use crate::client::MessageKind;

/// Waits for the Error message for up to `timeout`, and then ends the sender's side of the dialog.
pub(super) async fn run(stage: &Stage, timeout: Duration) -> Result<(), CliError> {
    stage
        .steps()
        .print("Staged on purpose: one extra request, on a dialog of its own, asks a handler to reject it");
    let broker = stage.broker();
    let dialog =
        broker.dialog(stage.client_service(), stage.service()).contract(stage.contract()).begin().await?;
    dialog.send(REQUEST, request_body(REQUEST_TO_REJECT, &[])).await?;

    let receiver = broker.receive(stage.reply_queue()?).target_warning(None).conversation(dialog.handle());
    let mut receiver = receiver.open().await?;
    let no_error = || CliError::failed("the staged request was not answered with an Error message");
    let mut batch = receiver.next_within(timeout).await?.ok_or_else(no_error)?;
    let Some(MessageKind::Error(error)) = batch.messages().first().map(|message| &message.kind) else {
        return Err(no_error());
    };
    stage.steps().print(format_args!(
        "The staged Error message reaches the sender: {} (error {})",
        error.description, error.code
    ));

    batch.end_if_finished(dialog.handle()).await?;
    Ok(batch.commit().await?)
}
