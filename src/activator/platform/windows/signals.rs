//! Control requests on Windows: from the console's keys and window, the service manager and a system shutdown.

use std::io;
use tokio::signal::windows::{CtrlBreak, CtrlC, CtrlClose, CtrlShutdown};
use tokio::signal::windows::{ctrl_break, ctrl_c, ctrl_close, ctrl_shutdown};
use tokio::sync::Notify;

/// The service manager's stop request, kept until a task waits for it.
static STOP_ASKED: Notify = Notify::const_new();

/// Asks this process to stop, as Ctrl-C does.
pub(super) fn ask_to_stop() {
    STOP_ASKED.notify_one();
}

/// Shutdown requests: Ctrl-C, Ctrl-Break, a closed console, a stop from the service manager, and a system shutdown.
#[derive(Debug)]
pub(crate) struct StopSignals {
    interrupt: CtrlC,
    terminate: CtrlBreak,
    close: CtrlClose,
    shutdown: CtrlShutdown,
}

/// Windows has no reload signal; use `ssbroker activator reload` instead.
#[derive(Debug)]
pub(crate) struct ReloadSignals;

/// Windows needs no signal for the exit of a child.
#[derive(Debug)]
pub(crate) struct ChildSignals;

impl StopSignals {
    /// Starts listening. Must be called within a Tokio runtime.
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self {
            interrupt: ctrl_c()?,
            terminate: ctrl_break()?,
            close: ctrl_close()?,
            shutdown: ctrl_shutdown()?,
        })
    }

    /// Waits for the next request. Cancel-safe: no request is lost.
    pub(crate) async fn next(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            _ = self.close.recv() => {}
            _ = self.shutdown.recv() => {}
            () = STOP_ASKED.notified() => {}
        }
    }
}

impl ReloadSignals {
    /// Does nothing: Windows has no such signal.
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self)
    }

    /// Always returns `None`.
    pub(crate) async fn next(&mut self) -> Option<()> {
        None
    }
}

impl ChildSignals {
    /// Does nothing: Windows has no such signal.
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self)
    }

    /// Always returns `None`.
    pub(crate) async fn next(&mut self) -> Option<()> {
        None
    }
}

/// Does nothing: a process without a console gets no console signals.
pub(crate) fn ignore_polite_signals() {}
