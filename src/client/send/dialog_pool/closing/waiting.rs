//! How often and how long a pool polls for the delivery of its messages.

use std::time::Duration;

use crate::client::error::{Error, ErrorKind, Result};
use crate::client::values::Backoff;

/// The initial and the maximum interval at which draining and closing poll for pending messages.
pub(crate) const PENDING_CHECKS: Backoff =
    Backoff::new(Duration::from_millis(10), Duration::from_millis(500));

/// How long the last such check, and ending the dialogs after it, may continue after the timeout has expired.
pub(crate) const LAST_CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// Ends a call that waits up to `timeout` for delivery, even if the server is down or silent.
pub(crate) async fn within<T>(timeout: Duration, waiting: impl Future<Output = Result<T>>) -> Result<T> {
    let limit = timeout.saturating_add(LAST_CHECK_TIMEOUT);
    tokio::time::timeout(limit, Box::pin(waiting)).await.unwrap_or_else(|_elapsed| {
        let text = format!(
            "checking that the messages are delivered took longer than {limit:?}; the server is unreachable or slow, \
             or a dialog is locked. No message is lost"
        );
        Err(Error::new(ErrorKind::Timeout, text))
    })
}
