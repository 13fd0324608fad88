//! Provides a sample's server: the connection string in its first argument, or else the emulator (embedded broker).

use std::error::Error;

use ssbroker::Broker;
use ssbroker_emulator::Emulator;

/// The server that a sample runs against.
pub(crate) struct Server {
    pub(crate) connection_string: String,
    /// The emulator, if one was started. It stops when this is dropped.
    embedded: Option<Emulator>,
}

impl Server {
    /// Uses the connection string in the first argument, or starts the emulator.
    pub(crate) async fn from_arguments() -> Result<Self, Box<dyn Error>> {
        if let Some(connection_string) = std::env::args().nth(1) {
            return Ok(Self { connection_string, embedded: None });
        }
        let emulator = Emulator::start().await?;
        Ok(Self { connection_string: emulator.connection_string("msdb"), embedded: Some(emulator) })
    }

    /// Whether the server is the emulator.
    #[allow(dead_code, reason = "not every sample asks")]
    pub(crate) fn is_embedded(&self) -> bool {
        self.embedded.is_some()
    }

    /// Connects, and creates the sample's objects unless they exist.
    pub(crate) async fn prepare(&self, script: &str) -> Result<Broker, Box<dyn Error>> {
        let broker = Broker::connect(&self.connection_string).await?;
        for batch in script.split("\nGO\n").filter(|batch| !batch.trim().is_empty()) {
            broker.batch(batch).await?;
        }
        Ok(broker)
    }
}
