//! Detects a lost server, so that checks which fail for that reason do not produce a verdict.

use std::time::Duration;

use tokio::sync::Mutex;

use crate::cli::exit::CliError;
use crate::client::{Broker, Session};

const INTERVAL: Duration = Duration::from_secs(1);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);

/// A session that stays open for the whole run. A restart or a failover ends it, even if the server is back at once.
pub(super) struct Sentinel(Mutex<Session>);

impl Sentinel {
    pub(super) async fn open(broker: &Broker) -> Result<Self, CliError> {
        let mut session = broker.dedicated_session().await?;
        session.set_request_timeout(Some(ANSWER_TIMEOUT));
        Ok(Self(session.into()))
    }

    pub(super) async fn check(&self) -> Result<(), CliError> {
        let mut session = self.0.lock().await;
        match session.batch("SELECT 1;").await {
            Err(error) if !session.is_clean() || error.is_unreachable() => Err(lost(error)),
            _ => Ok(()),
        }
    }

    /// Returns when the server is lost.
    pub(super) async fn watch(&self) -> CliError {
        loop {
            tokio::time::sleep(INTERVAL).await;
            if let Err(error) = self.check().await {
                return error;
            }
        }
    }
}

fn lost(cause: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> CliError {
    CliError::unreachable("the connection to the server was lost, so there is no verdict").because(cause)
}
