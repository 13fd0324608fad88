//! The slots of a pool: a fixed number for each route, each lent to one call at a time.

use std::collections::hash_map::Entry;
use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::select_all;
use tokio::sync::{Mutex as Lease, OwnedMutexGuard};

use super::slot::{Slot, slot_of_key};
use crate::client::runtime::{HashMap, Instant, random_below};
use crate::client::send::dialog_pool::destination::{Destination, Route};
use crate::client::send::dialog_pool::held;
use crate::client::statements::DialogSpec;
use crate::client::values::ConversationHandle;

/// How long a call without a key waits for a slot that is in use, before it takes one whose dialog was locked.
const BUSY_SLOT_TIMEOUT: Duration = Duration::from_millis(100);

/// A borrowed slot, which is released when dropped.
#[derive(Debug)]
pub(crate) struct Leased {
    slot: OwnedMutexGuard<Slot>,
    place: SlotLock,
}

pub(crate) type SlotLock = Arc<Lease<Slot>>;

/// The result of looking up a dialog's slot, for a caller that must not wait.
#[derive(Debug)]
pub(crate) enum SlotOfDialog {
    /// The dialog is in no slot: it was retired, or is not the pool's.
    None,
    /// Another caller has borrowed its slot.
    Busy,
    /// Its slot, now leased to the caller, and the spec that the dialog was begun with.
    Leased(Leased, DialogSpec),
}

/// All slots, by route.
#[derive(Debug)]
pub(crate) struct Places {
    width: usize,
    routes: Mutex<HashMap<Route, Arc<RoutePlaces>>>,
    by_dialog: Mutex<HashMap<ConversationHandle, (SlotLock, DialogSpec)>>,
    /// The dialogs whose slots a reader is waiting for or has reserved.
    reserved: Mutex<HashMap<ConversationHandle, Option<Leased>>>,
}

#[derive(Debug)]
struct RoutePlaces {
    slots: Vec<SlotLock>,
    turn: AtomicUsize,
    /// What is known about each slot's dialog without taking the slot.
    dialogs: Mutex<Vec<SlotDialogs>>,
}

#[derive(Clone, Copy, Debug, Default)]
struct SlotDialogs {
    /// The dialog that this pool has used last.
    latest: Option<ConversationHandle>,
    /// The open dialog that a scan of the catalog has found, until this pool uses it.
    listed: Option<ConversationHandle>,
}

impl Places {
    /// Starts without slots. A route gets `width` slots when it is first used.
    pub(crate) fn new(width: usize) -> Self {
        Self { width, routes: Mutex::default(), by_dialog: Mutex::default(), reserved: Mutex::default() }
    }

    /// Waits for the slot of the destination's key, and returns it with its index. Without a key it takes any slot,
    /// `preferred` first, and avoids those whose dialog is locked.
    pub(crate) async fn lease(&self, destination: &Destination, preferred: Option<usize>) -> (usize, Leased) {
        let places = self.of_route(&destination.route);
        let wait_for = async |index: usize| (index, lease(&places.slots[index]).await);
        if let Some(key) = destination.order_key() {
            return wait_for(self.slot_of(key)).await;
        }
        let in_turn =
            self.starting_at(preferred.unwrap_or_else(|| places.turn.fetch_add(1, Ordering::Relaxed)));
        let mut busy = Vec::new();
        for index in in_turn.clone() {
            match try_lease(&places.slots[index]) {
                Some(leased) if !leased.is_locked(Instant::now()) => return (index, leased),
                Some(_) => {}
                None => busy.push(index),
            }
        }
        let first_of =
            |indexes: Vec<usize>| select_all(indexes.into_iter().map(|index| Box::pin(wait_for(index))));
        if (1..self.width).contains(&busy.len())
            && let Ok((leased, ..)) = tokio::time::timeout(BUSY_SLOT_TIMEOUT, first_of(busy)).await
        {
            return leased;
        }
        first_of(in_turn.collect()).await.0
    }

    /// The slots that a message to the destination may use, in the order in which to try them.
    pub(crate) fn candidates(&self, destination: &Destination) -> Vec<usize> {
        match destination.order_key() {
            Some(key) => vec![self.slot_of(key)],
            None => self
                .starting_at(self.of_route(&destination.route).turn.fetch_add(1, Ordering::Relaxed))
                .collect(),
        }
    }

    fn starting_at(&self, first: usize) -> impl Iterator<Item = usize> + Clone + use<> {
        let first = first % self.width;
        (first..self.width).chain(0..first)
    }

    /// Leases each free slot of a route.
    pub(crate) fn lease_free(&self, route: &Route) -> Vec<Option<Leased>> {
        self.of_route(route).slots.iter().map(try_lease).collect()
    }

    /// The slots of one route, or of all, each with its index.
    pub(crate) fn all(&self, only: Option<&Route>) -> Vec<(Route, usize, SlotLock)> {
        let routes = held(&self.routes);
        let wanted = routes.iter().filter(|(route, _)| only.is_none_or(|only| only == *route));
        wanted
            .flat_map(|(route, places)| {
                places
                    .slots
                    .iter()
                    .enumerate()
                    .map(|(index, place)| (route.clone(), index, Arc::clone(place)))
            })
            .collect()
    }

    /// Remembers where a dialog is used. Returns whether that is new.
    pub(crate) fn remember(&self, dialog: ConversationHandle, leased: &Leased, spec: &DialogSpec) -> bool {
        held(&self.by_dialog).insert(dialog, (Arc::clone(&leased.place), spec.clone())).is_none()
    }

    /// The index of a key's slot.
    pub(crate) fn slot_of(&self, key: &str) -> usize {
        slot_of_key(key, self.width)
    }

    /// Records that a transaction has used the dialog of a slot without taking the slot, which is then not idle.
    pub(crate) fn note_use(&self, route: &Route, slot: usize, dialog: ConversationHandle) {
        let places = self.of_route(route);
        held(&places.dialogs)[slot].latest = Some(dialog);
        try_lease(&places.slots[slot]).into_iter().for_each(|mut leased| leased.sent(0, 0, Instant::now()));
    }

    /// Records the dialog that a slot of a known route has now.
    pub(crate) fn set_latest(&self, route: &Route, slot: usize, dialog: ConversationHandle) {
        self.change_slot(route, slot, |dialogs| dialogs.latest = Some(dialog));
    }

    /// The dialog that was used last in a slot, whether or not the slot is on loan.
    pub(crate) fn latest(&self, route: &Route, slot: usize) -> Option<ConversationHandle> {
        self.change_slot(route, slot, |dialogs| dialogs.latest).flatten()
    }

    /// Records what a scan has found, by slot. Of several dialogs for one slot, the first counts.
    pub(crate) fn set_listed(&self, route: &Route, listed: &[(usize, ConversationHandle)]) {
        let places = self.of_route(route);
        for (index, slot) in held(&places.dialogs).iter_mut().enumerate() {
            slot.listed = listed.iter().find(|(slot, _)| *slot == index).map(|(_, dialog)| *dialog);
        }
    }

    pub(crate) fn take_listed(&self, route: &Route, slot: usize) -> Option<ConversationHandle> {
        self.change_slot(route, slot, |dialogs| dialogs.listed.take()).flatten()
    }

    fn change_slot<T>(
        &self,
        route: &Route,
        slot: usize,
        change: impl FnOnce(&mut SlotDialogs) -> T,
    ) -> Option<T> {
        let places = Arc::clone(held(&self.routes).get(route)?);
        held(&places.dialogs).get_mut(slot).map(change)
    }

    /// Whether a dialog is remembered in this slot, whether or not the slot is on loan.
    pub(crate) fn is_in(&self, route: &Route, slot: usize, dialog: ConversationHandle) -> bool {
        let places = self.of_route(route);
        held(&self.by_dialog).get(&dialog).is_some_and(|(place, _)| Arc::ptr_eq(place, &places.slots[slot]))
    }

    /// Removes the slots of a route, unless a call is waiting for one. Returns whether they are gone.
    pub(crate) fn forget_route(&self, route: &Route) -> bool {
        let mut routes = held(&self.routes);
        let is_unused = routes.get(route).is_none_or(|places| Arc::strong_count(places) == 1);
        if is_unused {
            routes.remove(route);
        }
        is_unused
    }

    #[cfg(test)]
    pub(crate) fn entries(&self) -> usize {
        held(&self.routes).len() + held(&self.by_dialog).len()
    }

    /// Whether a dialog is remembered in a slot.
    pub(crate) fn has(&self, dialog: ConversationHandle) -> bool {
        held(&self.by_dialog).contains_key(&dialog)
    }

    /// Forgets where a dialog was used.
    pub(crate) fn forget(&self, dialog: ConversationHandle) {
        held(&self.by_dialog).remove(&dialog);
    }

    /// The slot of a dialog, if it is free or is reserved for the caller.
    pub(crate) fn slot_of_dialog(&self, dialog: ConversationHandle) -> SlotOfDialog {
        let Some((place, spec)) = held(&self.by_dialog).get(&dialog).cloned() else {
            return SlotOfDialog::None;
        };
        let kept = held(&self.reserved).get_mut(&dialog).and_then(Option::take);
        kept.or_else(|| try_lease(&place))
            .map_or(SlotOfDialog::Busy, |leased| SlotOfDialog::Leased(leased, spec))
    }

    /// Whether a caller uses the slot of a dialog at this moment.
    pub(crate) fn is_lent(&self, dialog: ConversationHandle) -> bool {
        let place = held(&self.by_dialog).get(&dialog).map(|(place, _)| Arc::clone(place));
        place.is_some_and(|place| place.try_lock().is_err())
            && held(&self.reserved).get(&dialog).is_none_or(Option::is_none)
    }

    /// Queues for the slot of a dialog on behalf of a reader, which must not wait itself, and then reserves it for
    /// `span`. Returns immediately if that is already in progress.
    pub(crate) async fn reserve(&self, dialog: ConversationHandle, span: Duration) {
        let Some((place, _)) = held(&self.by_dialog).get(&dialog).cloned() else { return };
        let Some(_entry) = Reservation::enter(self, dialog) else { return };
        let leased = lease(&place).await;
        // Its previous holder may have repaired the dialog.
        if leased.dialog().is_some_and(|(lying, ..)| lying == dialog) {
            held(&self.reserved).insert(dialog, Some(leased));
            tokio::time::sleep(span).await;
        }
    }

    fn of_route(&self, route: &Route) -> Arc<RoutePlaces> {
        let mut routes = held(&self.routes);
        if let Some(places) = routes.get(route) {
            return Arc::clone(places);
        }
        let slots = (0..self.width).map(|_| Arc::default()).collect();
        // Otherwise short-lived programs would all send their messages without a key on the same dialog.
        let turn = AtomicUsize::new(random_below(self.width));
        let dialogs = Mutex::new(vec![SlotDialogs::default(); self.width]);
        let places = Arc::new(RoutePlaces { slots, turn, dialogs });
        routes.insert(route.clone(), Arc::clone(&places));
        places
    }
}

/// An entry in the map of reserved slots, removed when dropped.
struct Reservation<'a> {
    places: &'a Places,
    dialog: ConversationHandle,
}

impl<'a> Reservation<'a> {
    fn enter(places: &'a Places, dialog: ConversationHandle) -> Option<Self> {
        match held(&places.reserved).entry(dialog) {
            Entry::Occupied(_) => None,
            Entry::Vacant(free) => {
                free.insert(None);
                Some(Self { places, dialog })
            }
        }
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        held(&self.places.reserved).remove(&self.dialog);
    }
}

impl Deref for Leased {
    type Target = Slot;

    fn deref(&self) -> &Slot {
        &self.slot
    }
}

impl DerefMut for Leased {
    fn deref_mut(&mut self) -> &mut Slot {
        &mut self.slot
    }
}

/// Waits for a slot.
pub(crate) async fn lease(place: &SlotLock) -> Leased {
    Leased { slot: Arc::clone(place).lock_owned().await, place: Arc::clone(place) }
}

/// Takes a slot if it is free.
pub(crate) fn try_lease(place: &SlotLock) -> Option<Leased> {
    let slot = Arc::clone(place).try_lock_owned().ok()?;
    Some(Leased { slot, place: Arc::clone(place) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn calls_without_a_key_get_different_places_and_calls_with_a_key_wait_for_theirs() {
        let places = Places::new(2);
        let destination = Destination::new("//t/from", "//t/to").unwrap();
        let keyed = destination.clone().key("k");
        let (first, second) =
            (places.lease(&destination, None).await, places.lease(&destination, None).await);
        assert_eq!(places.all(None).len(), 2);
        let third = places.lease(&keyed, None);
        tokio::pin!(third);
        assert!(futures_util::poll!(third.as_mut()).is_pending(), "both places are lent");
        drop((first, second));
        let third = third.await;
        let fourth = places.lease(&keyed, None);
        tokio::pin!(fourth);
        assert!(futures_util::poll!(fourth.as_mut()).is_pending(), "the key has one place only");
        drop(third);
        fourth.await;
    }
}
