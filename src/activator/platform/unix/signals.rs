//! The signals that control this process or report on its children.

use std::io;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Shutdown requests: SIGTERM and SIGINT (Ctrl-C).
#[derive(Debug)]
pub(crate) struct StopSignals {
    terminate: Signal,
    interrupt: Signal,
}

/// Requests to reload the configuration: SIGHUP.
#[derive(Debug)]
pub(crate) struct ReloadSignals(Signal);

/// Reports that a child of this process has exited (SIGCHLD). One signal can cover several exits.
#[derive(Debug)]
pub(crate) struct ChildSignals(Signal);

impl StopSignals {
    /// Starts listening. Like the other `listen` functions, it must be called within a Tokio runtime.
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self { terminate: signal(SignalKind::terminate())?, interrupt: signal(SignalKind::interrupt())? })
    }

    /// Waits for the next signal. Cancel-safe: no signal is lost.
    pub(crate) async fn next(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }
}

impl ReloadSignals {
    /// Starts listening.
    pub(crate) fn listen() -> io::Result<Self> {
        signal(SignalKind::hangup()).map(Self)
    }

    /// Waits for the next signal. Returns `None` if no more can arrive.
    pub(crate) async fn next(&mut self) -> Option<()> {
        self.0.recv().await
    }
}

impl ChildSignals {
    /// Starts listening.
    pub(crate) fn listen() -> io::Result<Self> {
        signal(SignalKind::child()).map(Self)
    }

    /// Waits for the next signal. Returns `None` if no more can arrive.
    pub(crate) async fn next(&mut self) -> Option<()> {
        self.0.recv().await
    }
}

/// Blocks SIGTERM, SIGINT and SIGHUP in this thread and in the threads that it starts later.
pub(crate) fn ignore_polite_signals() {
    let signals = [nix::sys::signal::SIGTERM, nix::sys::signal::SIGINT, nix::sys::signal::SIGHUP];
    // This fails only for an invalid signal number.
    let _ = nix::sys::signal::SigSet::from_iter(signals).thread_block();
}
