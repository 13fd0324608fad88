//! Notifies systemd. Without systemd, this does nothing.
//!
//! Only the crate that implements systemd's protocol reads the variables that name its socket.

use crate::activator::platform::ServiceState;
use sd_notify::NotifyState;
use std::io;
use std::time::Duration;

/// The service manager's watchdog timeout, if the watchdog is enabled.
pub(crate) fn watchdog() -> Option<Duration> {
    sd_notify::watchdog_enabled()
}

/// Reports the daemon's state.
pub(crate) fn tell(state: ServiceState) -> io::Result<()> {
    match state {
        ServiceState::Ready => sd_notify::notify(&[NotifyState::Ready]),
        ServiceState::Alive => sd_notify::notify(&[NotifyState::Watchdog]),
        ServiceState::Stopping => sd_notify::notify(&[NotifyState::Stopping]),
        ServiceState::Reloading => {
            sd_notify::notify(&[NotifyState::Reloading, NotifyState::monotonic_usec_now()?])
        }
    }
}
