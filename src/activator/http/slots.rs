//! Keeps the requests of an application within `max`, including those that runs from before a reload are finishing.

use std::sync::atomic::{AtomicU32, Ordering};
use tokio::sync::watch;

/// How many requests an application has in flight, in all its runs.
pub(super) type InFlight = watch::Sender<u32>;

/// The limit of one run.
pub(super) struct Slots {
    max: u32,
    all: InFlight,
    /// This run's share of `all`. It changes only under the lock of `all`.
    own: AtomicU32,
}

/// Counts one request until it is dropped.
pub(super) struct Slot<'a>(&'a Slots);

impl Slots {
    pub(super) fn new(max: u32, all: InFlight) -> Self {
        Self { max, all, own: AtomicU32::new(0) }
    }

    /// Waits until fewer than `max` requests are in flight. Cancelling is safe.
    pub(super) async fn take(&self) -> Slot<'_> {
        let take = |all: &mut u32| {
            let is_free = *all < self.max;
            if is_free {
                *all += 1;
                self.own.fetch_add(1, Ordering::Relaxed);
            }
            is_free
        };
        while !self.all.send_if_modified(take) {
            self.until(|all| all < self.max).await;
        }
        Slot(self)
    }

    /// Waits until earlier runs leave a slot for the reader with this number, counted from 0. A reader that began
    /// sooner would keep a job from other replicas without running it.
    pub(super) async fn until_room_for(&self, reader: u32) {
        self.until(|all| all - self.own.load(Ordering::Relaxed) + reader < self.max).await;
    }

    async fn until(&self, holds: impl Fn(u32) -> bool) {
        // The channel stays open, because this is one of its senders.
        let _ = self.all.subscribe().wait_for(|all| holds(*all)).await;
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        self.0.all.send_modify(|all| {
            *all -= 1;
            self.0.own.fetch_sub(1, Ordering::Relaxed);
        });
    }
}
