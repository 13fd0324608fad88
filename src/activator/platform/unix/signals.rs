//! The signals that control this process or report on its children.

use std::io;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// The wish to stop: SIGTERM and SIGINT (Ctrl-C).
#[derive(Debug)]
pub(crate) struct StopSignals {
    terminate: Signal,
    interrupt: Signal,
}

/// The wish to have the configuration read again: SIGHUP.
#[derive(Debug)]
pub(crate) struct ReloadSignals(Signal);

/// Reports that a child of this process has exited (SIGCHLD). One signal can cover several exits.
#[derive(Debug)]
pub(crate) struct ChildSignals(Signal);

impl StopSignals {
    /// Hears them from now on. To be called within a runtime, as for the others.
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self { terminate: signal(SignalKind::terminate())?, interrupt: signal(SignalKind::interrupt())? })
    }

    /// Waits for the next one. Cancelling loses none.
    pub(crate) async fn next(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }
}

impl ReloadSignals {
    /// Hears them from now on.
    pub(crate) fn listen() -> io::Result<Self> {
        signal(SignalKind::hangup()).map(Self)
    }

    /// Waits for the next one; `None` if there will be none.
    pub(crate) async fn next(&mut self) -> Option<()> {
        self.0.recv().await
    }
}

impl ChildSignals {
    /// Hears them from now on.
    pub(crate) fn listen() -> io::Result<Self> {
        signal(SignalKind::child()).map(Self)
    }

    /// Waits for the next one; `None` if there will be none.
    pub(crate) async fn next(&mut self) -> Option<()> {
        self.0.recv().await
    }
}

/// Signals that ask to end are for others: this thread, and those it starts from now on, do not get them.
pub(crate) fn ignore_polite_signals() {
    let signals = [nix::sys::signal::SIGTERM, nix::sys::signal::SIGINT, nix::sys::signal::SIGHUP];
    // This fails only for an invalid signal number.
    let _ = nix::sys::signal::SigSet::from_iter(signals).thread_block();
}
