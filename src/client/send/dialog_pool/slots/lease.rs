//! The slots of one route, and which of them a call gets.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::future::select_all;
use tokio::sync::{Mutex, OwnedMutexGuard};

use super::slot::{Slot, slot_of_key};
use crate::client::runtime::{Instant, random_below};

/// How long a call without a key waits for a slot that is in use, before it takes one whose dialog was locked.
const BUSY_SLOT_TIMEOUT: Duration = Duration::from_millis(100);

pub(crate) type SlotLock = Arc<Mutex<Slot>>;

/// The exclusive use of a slot, which ends when it is dropped.
pub(crate) type Lease = OwnedMutexGuard<Slot>;

#[derive(Debug)]
pub(crate) struct Slots {
    locks: Vec<SlotLock>,
    /// Where the next call without a key starts to look.
    next: AtomicUsize,
}

impl Slots {
    pub(crate) fn new(width: usize) -> Self {
        // With a fixed start, short-lived programs would all send their messages without a key on the same dialog.
        Self { locks: (0..width).map(|_| Arc::default()).collect(), next: random_below(width).into() }
    }

    pub(crate) fn width(&self) -> usize {
        self.locks.len()
    }

    pub(crate) async fn lease(&self, slot: usize) -> Lease {
        Arc::clone(&self.locks[slot]).lock_owned().await
    }

    pub(crate) fn try_lease(&self, slot: usize) -> Option<Lease> {
        Arc::clone(&self.locks[slot]).try_lock_owned().ok()
    }

    /// Leases each slot that is free.
    pub(crate) fn lease_free(&self) -> impl Iterator<Item = Option<Lease>> {
        (0..self.width()).map(|slot| self.try_lease(slot))
    }

    pub(crate) fn is_lock_of(&self, slot: usize, lock: &SlotLock) -> bool {
        Arc::ptr_eq(&self.locks[slot], lock)
    }

    /// Waits for the slot of a key, and returns it with its index. Without a key it takes any slot, `preferred` first,
    /// and avoids those whose dialog is locked.
    pub(crate) async fn lease_for(&self, key: Option<&str>, preferred: Option<usize>) -> (usize, Lease) {
        let wait_for = async |slot: usize| (slot, self.lease(slot).await);
        if let Some(key) = key {
            return wait_for(slot_of_key(key, self.width())).await;
        }
        let all = self.starting_at(preferred);
        let mut busy = Vec::new();
        for slot in all.clone() {
            match self.try_lease(slot) {
                Some(lease) if !lease.is_locked(Instant::now()) => return (slot, lease),
                Some(_) => {}
                None => busy.push(slot),
            }
        }
        let first_of = |slots: Vec<usize>| select_all(slots.into_iter().map(|slot| Box::pin(wait_for(slot))));
        if (1..self.width()).contains(&busy.len())
            && let Ok((lease, ..)) = tokio::time::timeout(BUSY_SLOT_TIMEOUT, first_of(busy)).await
        {
            return lease;
        }
        first_of(all.collect()).await.0
    }

    /// The slots that a message may use, in the order in which to try them.
    pub(crate) fn candidates(&self, key: Option<&str>) -> Vec<usize> {
        key.map_or_else(|| self.starting_at(None).collect(), |key| vec![slot_of_key(key, self.width())])
    }

    fn starting_at(&self, first: Option<usize>) -> impl Iterator<Item = usize> + Clone + use<> {
        let first = first.unwrap_or_else(|| self.next.fetch_add(1, Ordering::Relaxed)) % self.width();
        (first..self.width()).chain(0..first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn calls_without_a_key_get_different_slots_and_calls_with_a_key_wait_for_theirs() {
        let slots = Slots::new(2);
        let first = slots.lease_for(None, None).await;
        let second = slots.lease_for(None, None).await;
        let third = slots.lease_for(Some("k"), None);
        tokio::pin!(third);
        assert!(futures_util::poll!(third.as_mut()).is_pending(), "both slots are leased");
        drop((first, second));
        let third = third.await;
        let fourth = slots.lease_for(Some("k"), None);
        tokio::pin!(fourth);
        assert!(futures_util::poll!(fourth.as_mut()).is_pending(), "the key has one slot only");
        drop(third);
        fourth.await;
    }
}
