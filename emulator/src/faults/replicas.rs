//! Which sessions are connected to a read-only replica. The emulator has one copy of the data, so a replica is
//! a property of a session: it reads what the primary has, and may not write.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The server that a session has reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Replica {
    /// The server that was the primary after this many failovers.
    PrimaryAfter(u64),
    /// A secondary.
    Secondary,
}

/// The roles of the servers behind the emulator's address.
#[derive(Debug, Default)]
pub(crate) struct Replicas {
    failovers: AtomicU64,
    logins_reach_secondary: AtomicBool,
}

impl Replicas {
    /// The server that a login reaches now.
    pub(crate) fn reached(&self) -> Replica {
        match self.logins_reach_secondary.load(Ordering::Acquire) {
            true => Replica::Secondary,
            false => self.primary(),
        }
    }

    pub(crate) fn primary(&self) -> Replica {
        Replica::PrimaryAfter(self.failovers.load(Ordering::Acquire))
    }

    pub(super) fn fail_over(&self) {
        self.failovers.fetch_add(1, Ordering::AcqRel);
    }

    pub(super) fn send_logins_to_secondary(&self, on: bool) {
        self.logins_reach_secondary.store(on, Ordering::Release);
    }
}
