//! Installs as much as possible in a scratch database, so that one rejected batch hides no other fault.

use super::databases::PREFIX;
use super::journal;
use super::refusal::Refusal;
use crate::cli::exit::CliError;
use crate::cli::script;
use crate::client::Broker;

/// Runs a script of ssbroker's shared objects. It stops at the first error, except in a scratch database of a running
/// `verify`. The saved report shows `name`.
pub(in crate::cli) async fn install(broker: &Broker, name: &str, text: &str) -> Result<(), CliError> {
    let is_scratch = broker.options().database().is_some_and(|database| database.starts_with(PREFIX));
    if !(is_scratch && journal::is_recording()) {
        return script::run(broker, name, text).await;
    }

    script::run_past_errors(broker, name, text, |error, batch, place| {
        journal::record(Refusal { batch: Some(place), ..Refusal::new(error, batch) });
    })
    .await
}
