//! The stages of the daemon's life that are reported to a service manager.
//!
//! The daemon notifies an observer, and does not depend on any service manager.

use crate::activator::inbox::EventSender;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// A point in the daemon's life.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Milestone {
    /// The handlers of an earlier activator are adopted, the listeners are started, and the control socket is open.
    Ready,
    /// The main loop is running. Reported repeatedly, at the requested interval.
    Alive,
    /// Shutdown has begun.
    Stopping,
}

/// The observer of milestones, and the interval of the event loop's heartbeat.
#[derive(Clone)]
pub(crate) struct Milestones {
    pub(crate) pace: Option<Duration>,
    pub(crate) tell: Arc<dyn Fn(Milestone) + Send + Sync>,
}

impl fmt::Debug for Milestones {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Milestones").field("pace", &self.pace).finish_non_exhaustive()
    }
}

impl Milestones {
    /// Milestones without an observer.
    pub(crate) fn untold() -> Self {
        Self { pace: None, tell: Arc::new(|_| {}) }
    }

    pub(crate) fn tell(&self, milestone: Milestone) {
        (self.tell)(milestone);
    }

    /// Reports that the event loop is running, until dropped.
    pub(crate) async fn beat(self, events: EventSender) {
        let Some(pace) = self.pace else { return };
        let mut beats = tokio::time::interval(pace);
        beats.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            beats.tick().await;
            if !events.is_loop_alive().await {
                return;
            }
            self.tell(Milestone::Alive);
        }
    }
}
