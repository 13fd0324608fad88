//! Notifies the service manager: ready, still alive, stopping.

use crate::activator::platform::{self, ServiceState};
use crate::activator::{Activator, Milestone};

/// Makes the activator report its state to the service manager, twice in each watchdog period.
pub(super) fn attach(activator: Activator) -> Activator {
    let pace = platform::watchdog().map(|limit| limit / 2);
    activator.milestones(pace, |milestone| tell(state(milestone)))
}

/// Reports that a configuration reload has started. Call [`reloaded`] when it finishes.
pub(super) fn reloading() {
    tell(ServiceState::Reloading);
}

/// Reports that the reload has finished.
pub(super) fn reloaded() {
    tell(ServiceState::Ready);
}

fn state(milestone: Milestone) -> ServiceState {
    match milestone {
        Milestone::Ready => ServiceState::Ready,
        Milestone::Alive => ServiceState::Alive,
        Milestone::Stopping => ServiceState::Stopping,
    }
}

fn tell(state: ServiceState) {
    if let Err(error) = platform::tell(state) {
        tracing::warn!(target: "activator", "cannot notify the service manager: {error}");
    }
}
