//! The activator's request to exit: SIGTERM, or Ctrl-Break on Windows.

use tokio_util::sync::CancellationToken;

use crate::client::error::{Error, Result};

/// Returns a token that the request cancels.
pub(super) fn listen() -> Result<CancellationToken> {
    #[cfg(unix)]
    let signal = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate());
    #[cfg(windows)]
    let signal = tokio::signal::windows::ctrl_break();
    let mut signal = signal.map_err(|error| {
        Error::config("cannot listen for the activator's request to exit").with_cause(error)
    })?;

    let request = CancellationToken::new();
    let heard = request.clone();
    tokio::spawn(async move {
        // It keeps listening, because on Windows a repeated request would otherwise end the process.
        while signal.recv().await.is_some() {
            heard.cancel();
        }
    });
    Ok(request)
}
