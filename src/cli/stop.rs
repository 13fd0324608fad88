//! Stop signals for commands: SIGTERM and SIGINT (Ctrl-C).

use super::exit::CliError;
use crate::activator::platform;

/// Receives stop signals from its creation on, so that none is missed before a task waits.
pub(super) struct StopSignals(platform::StopSignals);

impl StopSignals {
    pub(super) fn listen() -> Result<Self, CliError> {
        let signals = platform::StopSignals::listen();
        signals.map(Self).map_err(|error| CliError::usage("cannot listen for signals").because(error))
    }

    /// Waits for the next signal. Cancel safe: no signal is lost.
    pub(super) async fn next(&mut self) {
        self.0.next().await;
    }
}
