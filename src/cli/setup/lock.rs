//! Lets one installation change a database at a time, so that several replicas can deploy at once.

use crate::cli::exit::CliError;
use crate::client::{Broker, Session};

/// `ensure_tables` of the library takes the same lock.
const LOCK: &str = "-- One installation runs at a time. The lock ends with this script, or with its session.
DECLARE @outcome int;
EXEC @outcome = sp_getapplock @Resource = N'ssbroker.setup', @LockMode = 'Exclusive', @LockOwner = 'Session', @LockTimeout = 300000;
IF @outcome < 0 THROW 50000, N'Another session has held the application lock ssbroker.setup for five minutes. End it, and try again.', 1;
";
const UNLOCK: &str = "IF APPLOCK_MODE('public', N'ssbroker.setup', 'Session') = N'Exclusive'
    EXEC sp_releaseapplock @Resource = N'ssbroker.setup', @LockOwner = 'Session';
";

/// A script that holds the lock while it runs. `script` ends with `GO`.
pub(in crate::cli) fn with_lock(script: &str) -> String {
    format!("{LOCK}GO\n{script}{UNLOCK}GO\n")
}

/// Holds the lock until it is dropped, for a command that reads the database and then runs scripts.
pub(in crate::cli) struct SetupLock {
    _session: Session,
}

impl SetupLock {
    pub(in crate::cli) async fn acquire(broker: &Broker) -> Result<Self, CliError> {
        let mut session = broker.dedicated_session().await?;
        session.batch(LOCK).await.map_err(|error| error.during("waiting for another installation"))?;
        Ok(Self { _session: session })
    }
}
