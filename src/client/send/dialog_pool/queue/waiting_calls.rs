//! The calls that wait to send to one destination, and which of them go next. No I/O.
//!
//! Small single messages share a request, each on the dialog of its slot. Every other call, and a call whose slot
//! needs work first, takes a turn: it sends by itself while the later calls for that slot wait.
//!
//! Many calls are split over a few requests, so that the client, the network and the server work at the same time.
//! A slot is in at most one request, which keeps the order of its keys.

use std::collections::BTreeMap;

use crate::client::conversation::{MAX_SHARED_BYTES, MAX_SHARED_MESSAGES};
use crate::client::send::dialog_pool::slots::Room;

/// This many calls may send by themselves at once before further ones wait for a shared request.
const MAX_DIRECT: usize = 4;
/// The most shared requests that are in flight at once, apart from slow ones.
pub(super) const MAX_REQUESTS: usize = 4;
/// Up to this many calls share one request. Smaller requests would cost more than their overlap gains.
const CALLS_PER_REQUEST: usize = 64;

/// A call that waits.
#[derive(Debug)]
pub(crate) struct Call<T> {
    /// The slot that it must use, or `None` for any.
    pub(crate) slot: Option<usize>,
    /// The size of its message, if that may share a request.
    pub(crate) shared_bytes: Option<usize>,
    pub(crate) caller: T,
}

/// The state of a slot at the start of a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SlotState {
    /// It has an open dialog with this much capacity left.
    Ready(Room),
    /// Its dialog has to be begun, checked or retired.
    NeedsDialog,
    /// Another call uses it, or its dialog is locked.
    Taken,
}

/// The calls that go next.
#[derive(Debug)]
pub(crate) struct Round<T> {
    /// The calls of the shared request with their numbers and slots, sorted by slot and then by arrival. They
    /// count as in flight until the request is ended.
    pub(crate) shared: Vec<(u64, usize, Call<T>)>,
    /// The calls that send by themselves. Each turn has been counted, and must be ended.
    pub(crate) turns: Vec<Call<T>>,
}

#[derive(Debug)]
pub(crate) struct WaitingCalls<T> {
    calls: BTreeMap<u64, Call<T>>,
    last_number: u64,
    /// The turns in progress on each slot.
    turns: Vec<usize>,
    /// All turns in progress, including those that take any free slot.
    all_turns: usize,
    /// How many calls each slot has in a shared request that is in flight.
    in_flight: Vec<usize>,
    /// The slots whose turn belongs to a message without a key.
    is_opening: Vec<bool>,
    /// Where the next message without a key goes.
    next_slot: usize,
}

/// Where a call goes in this round.
enum Choice {
    Share(usize),
    Turn(Option<usize>),
    Wait,
}

impl<T> WaitingCalls<T> {
    pub(crate) fn new(width: usize, first_slot: usize) -> Self {
        Self {
            calls: BTreeMap::new(),
            last_number: 0,
            turns: vec![0; width],
            all_turns: 0,
            in_flight: vec![0; width],
            is_opening: vec![false; width],
            next_slot: first_slot,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.calls.len()
    }

    /// Starts a turn for a call that has just arrived, unless it should wait.
    pub(crate) fn try_start_turn(&mut self, slot: Option<usize>, can_share: bool) -> bool {
        let may_start = self.is_empty()
            && slot.is_none_or(|slot| self.turns[slot] + self.in_flight[slot] == 0)
            && (!can_share || self.all_turns < MAX_DIRECT);
        if may_start {
            self.start_turn(slot);
        }
        may_start
    }

    pub(crate) fn end_turn(&mut self, slot: Option<usize>) {
        self.all_turns -= 1;
        if let Some(slot) = slot {
            self.turns[slot] -= 1;
            self.is_opening[slot] = false;
        }
    }

    /// Frees the slots of a shared request. Put its unsent calls back first, so that no later call overtakes them.
    pub(crate) fn end_request(&mut self, slots: &[usize]) {
        for slot in slots.iter() {
            self.in_flight[*slot] = 0;
        }
    }

    /// How many shared requests the calls that wait or are in flight are worth.
    pub(crate) fn wanted_requests(&self) -> usize {
        (self.len() + self.in_flight.iter().sum::<usize>()).div_ceil(CALLS_PER_REQUEST).min(MAX_REQUESTS)
    }

    /// Adds a call at the end, and returns its number.
    pub(crate) fn push(&mut self, call: Call<T>) -> u64 {
        self.last_number += 1;
        self.calls.insert(self.last_number, call);
        self.last_number
    }

    /// Returns a call that was not sent to its earlier position.
    pub(crate) fn put_back(&mut self, number: u64, call: Call<T>) {
        self.calls.insert(number, call);
    }

    pub(crate) fn remove(&mut self, number: u64) -> Option<Call<T>> {
        self.calls.remove(&number)
    }

    pub(crate) fn remove_all(&mut self) -> Vec<Call<T>> {
        std::mem::take(&mut self.calls).into_values().collect()
    }

    /// Removes the calls that may use any slot.
    pub(crate) fn remove_unordered(&mut self) -> Vec<Call<T>> {
        let (unordered, others): (BTreeMap<_, _>, _) =
            std::mem::take(&mut self.calls).into_iter().partition(|(_, call)| call.slot.is_none());
        self.calls = others;
        unordered.into_values().collect()
    }

    /// Removes the calls that go next. `slots` has the state of each slot, and `connections` is how many requests
    /// could be in flight with this one.
    pub(crate) fn next_round(&mut self, slots: &[SlotState], connections: usize) -> Round<T> {
        let width = slots.len();
        let in_flight = self.in_flight.iter().sum::<usize>();
        let without_key = self.calls.values().filter(|call| call.slot.is_none()).count();
        let requests = self.wanted_requests().min(connections).max(1);

        let if_free = |slot: usize| (self.turns[slot] + self.in_flight[slot] == 0).then_some(slots[slot]);
        let slots: Vec<_> = (0..width).map(if_free).collect();
        let mut plan = Plan {
            has_ready_slot: in_flight > 0
                || slots.iter().any(|slot| matches!(slot, Some(SlotState::Ready(_)))),
            lacks_dialogs: slots.contains(&Some(SlotState::NeedsDialog)),
            takes_unordered: true,
            slots,
            shares: vec![0; width],
            fair_share: (without_key + in_flight).div_ceil(width),
            slots_left: width.div_ceil(requests),
            openings: self.openings(),
            next_slot: self.next_slot,
            messages: 0,
            bytes: 0,
        };

        let mut chosen = Vec::new();
        for (number, call) in &self.calls {
            if plan.is_full_for(call) {
                break;
            }
            match plan.choose(call) {
                Choice::Wait => {}
                choice => chosen.push((*number, choice)),
            }
        }
        self.next_slot = plan.next_slot;

        let mut round = Round { shared: Vec::with_capacity(plan.messages), turns: Vec::new() };
        for (number, choice) in chosen {
            match (choice, self.calls.remove(&number)) {
                (Choice::Share(slot), Some(call)) => {
                    self.in_flight[slot] += 1;
                    round.shared.push((number, slot, call));
                }
                (Choice::Turn(slot), Some(call)) => {
                    self.start_turn(slot);
                    if let Some(slot) = slot {
                        self.is_opening[slot] = call.slot.is_none();
                    }
                    round.turns.push(Call { slot, ..call });
                }
                _ => {}
            }
        }

        round.shared.sort_by_key(|(_, slot, _)| *slot);
        round
    }

    /// How many messages without a key may begin a dialog now. Each needs a connection, and a burst should not open
    /// many that are never used again. One always may, whatever the other turns are waiting for.
    fn openings(&self) -> usize {
        MAX_DIRECT.saturating_sub(self.all_turns).max(usize::from(!self.is_opening.contains(&true)))
    }

    fn start_turn(&mut self, slot: Option<usize>) {
        self.all_turns += 1;
        if let Some(slot) = slot {
            self.turns[slot] += 1;
        }
    }
}

/// A round that is being planned.
struct Plan {
    /// `None` once a slot takes no further call in this round.
    slots: Vec<Option<SlotState>>,
    /// How many messages each slot has in the shared request.
    shares: Vec<usize>,
    /// Messages without a key are spread evenly, so that several readers can handle them.
    fair_share: usize,
    /// How many more slots the request may use.
    slots_left: usize,
    /// Whether a slot is ready, or will be when its request is over.
    has_ready_slot: bool,
    /// Whether any slot needed a dialog when the round began.
    lacks_dialogs: bool,
    /// False once a message without a key has found no slot, because later ones would find none either.
    takes_unordered: bool,
    openings: usize,
    next_slot: usize,
    messages: usize,
    bytes: usize,
}

impl Plan {
    fn is_full_for<T>(&self, call: &Call<T>) -> bool {
        self.messages == MAX_SHARED_MESSAGES || self.bytes + call.shared_bytes.unwrap_or(0) > MAX_SHARED_BYTES
    }

    fn may_use(&self, slot: usize) -> bool {
        self.shares[slot] > 0 || self.slots_left > 0
    }

    fn choose<T>(&mut self, call: &Call<T>) -> Choice {
        let slot = match (call.slot, call.shared_bytes) {
            (Some(slot), _) => Some(slot),
            (None, Some(_)) if self.takes_unordered => self.any_slot(),
            (None, Some(_)) => None,
            (None, None) => return Choice::Turn(None),
        };
        let Some((slot, state)) = slot.and_then(|slot| Some((slot, self.slots[slot].take()?))) else {
            return Choice::Wait;
        };
        match (state, call.shared_bytes) {
            (SlotState::Ready(_), Some(_)) if !self.may_use(slot) => Choice::Wait,
            (SlotState::Ready(room), Some(bytes)) if room.fits(bytes) => {
                self.slots[slot] = Some(SlotState::Ready(room.after(bytes)));
                self.slots_left -= usize::from(self.shares[slot] == 0);
                self.shares[slot] += 1;
                self.messages += 1;
                self.bytes += bytes;
                Choice::Share(slot)
            }
            _ if self.shares[slot] > 0 => Choice::Wait,
            (SlotState::NeedsDialog, _) if call.slot.is_none() => match self.openings.checked_sub(1) {
                Some(left) => {
                    self.openings = left;
                    Choice::Turn(Some(slot))
                }
                None => Choice::Wait,
            },
            _ => Choice::Turn(Some(slot)),
        }
    }

    /// Slots without a dialog come first, so that a burst reaches them all. A slot that another caller uses is waited
    /// for only if no other can be used.
    fn any_slot(&mut self) -> Option<usize> {
        let width = self.slots.len();
        let first = self.next_slot;
        let mut in_turn = (0..width).map(|step| (first + step) % width);
        if self.lacks_dialogs
            && let Some(slot) = in_turn.clone().find(|slot| self.slots[*slot] == Some(SlotState::NeedsDialog))
        {
            return Some(slot);
        }
        let slot = in_turn.find(|slot| match self.slots[*slot] {
            Some(SlotState::Ready(_)) => self.may_use(*slot) && self.shares[*slot] < self.fair_share,
            Some(SlotState::Taken) => !self.has_ready_slot,
            Some(SlotState::NeedsDialog) | None => false,
        });
        match slot {
            Some(slot) => self.next_slot = slot + 1,
            None => self.takes_unordered = false,
        }
        slot
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const READY: SlotState = SlotState::Ready(Room { sends: u64::MAX, bytes: u64::MAX });

    /// Calls whose callers are 0, 1, 2 and so on.
    fn waiting(width: usize, calls: &[(Option<usize>, Option<usize>)]) -> WaitingCalls<usize> {
        let mut waiting = WaitingCalls::new(width, 0);
        for (caller, (slot, shared_bytes)) in calls.iter().copied().enumerate() {
            waiting.push(Call { slot, shared_bytes, caller });
        }
        waiting
    }

    /// A round on a single connection whose request is answered at once.
    fn answered_round(calls: &mut WaitingCalls<usize>, slots: &[SlotState]) -> Round<usize> {
        let round = calls.next_round(slots, 1);
        calls.end_request(&slots_of(&round));
        round
    }

    fn slots_of(round: &Round<usize>) -> Vec<usize> {
        let mut slots: Vec<_> = round.shared.iter().map(|(_, slot, _)| *slot).collect();
        slots.dedup();
        slots
    }

    fn callers(round: &Round<usize>) -> (Vec<usize>, Vec<usize>) {
        let shared = round.shared.iter().map(|(.., call)| call.caller).collect();
        (shared, round.turns.iter().map(|call| call.caller).collect())
    }

    #[test]
    fn a_call_that_cannot_share_keeps_its_position_among_those_of_its_slot() {
        let small = (Some(0), Some(9));
        let mut calls = waiting(2, &[small, (Some(0), None), small, (Some(1), Some(9))]);
        assert_eq!(callers(&answered_round(&mut calls, &[READY; 2])), (vec![0, 3], vec![]));
        assert_eq!(callers(&answered_round(&mut calls, &[READY; 2])), (vec![], vec![1]));
        assert_eq!(callers(&answered_round(&mut calls, &[READY; 2])), (vec![], vec![]));
        calls.end_turn(Some(0));
        assert_eq!(callers(&answered_round(&mut calls, &[READY; 2])), (vec![2], vec![]));
    }

    #[test]
    fn messages_without_a_key_are_spread_and_avoid_a_slot_that_is_taken() {
        let mut calls = waiting(4, &[(None, Some(9)); 8]);
        let round = answered_round(&mut calls, &[READY, SlotState::Taken, READY, SlotState::NeedsDialog]);
        assert_eq!(round.shared.iter().map(|(_, slot, _)| *slot).collect::<Vec<_>>(), [0, 0, 2, 2]);
        assert_eq!(round.turns.iter().map(|call| call.slot).collect::<Vec<_>>(), [Some(3)]);
        let round = waiting(2, &[(None, Some(9)); 8]).next_round(&[SlotState::Taken; 2], 1);
        assert_eq!(callers(&round), (vec![], vec![0, 1]));
    }

    #[test]
    fn a_burst_begins_a_few_dialogs_at_a_time_and_keeps_a_message_for_each_other_slot() {
        let mut calls = waiting(8, &[(None, Some(9)); 8]);
        let mut slots = [SlotState::NeedsDialog; 8];
        assert_eq!(callers(&answered_round(&mut calls, &slots)), (vec![], vec![0, 1, 2, 3]));
        assert_eq!(callers(&answered_round(&mut calls, &slots)), (vec![], vec![]));
        calls.end_turn(Some(0));
        slots[0] = READY;
        assert_eq!(callers(&answered_round(&mut calls, &slots)), (vec![], vec![4]));
    }

    #[test]
    fn a_request_is_bounded_and_the_message_that_fills_a_dialog_goes_alone() {
        let mut calls = waiting(1, &[(Some(0), Some(MAX_SHARED_BYTES / 3)); 5]);
        assert_eq!(callers(&answered_round(&mut calls, &[READY])).0, [0, 1, 2]);
        let room = |sends| [SlotState::Ready(Room { sends, bytes: u64::MAX })];
        assert_eq!(callers(&answered_round(&mut calls, &room(2))), (vec![3], vec![]));
        assert_eq!(callers(&answered_round(&mut calls, &room(1))), (vec![], vec![4]));
    }

    #[test]
    fn only_a_few_small_messages_go_directly_and_none_overtakes_a_waiting_call() {
        let mut calls = waiting(1, &[]);
        assert_eq!((0..9).filter(|_| calls.try_start_turn(None, true)).count(), MAX_DIRECT);
        assert!(calls.try_start_turn(Some(0), false) && !calls.try_start_turn(Some(0), false));
        assert!(!waiting(1, &[(None, None)]).try_start_turn(None, false));
    }

    #[test]
    fn many_calls_are_split_over_a_few_requests_unless_connections_are_short() {
        for (count, connections, sizes) in [
            (64, 9, vec![64]),
            (128, 9, vec![64, 64]),
            (256, 9, vec![64; 4]),
            (2_000, 9, vec![500; 4]),
            (256, 2, vec![128, 128]),
            (256, 1, vec![256]),
        ] {
            for has_keys in [false, true] {
                let all: Vec<_> = (0..count).map(|at| (has_keys.then_some(at % 16), Some(9))).collect();
                let mut calls = waiting(16, &all);
                let mut slots = Vec::new();
                for size in &sizes {
                    let round = calls.next_round(&[READY; 16], connections);
                    assert_eq!(round.shared.len(), *size);
                    slots.extend(slots_of(&round));
                }
                assert_eq!(slots, Vec::from_iter(0..16));
            }
        }
    }

    #[test]
    fn a_call_waits_for_the_request_that_has_its_slot_and_follows_one_that_is_put_back() {
        let mut calls = waiting(2, &[(Some(0), Some(9))]);
        let (number, _, unsent) = calls.next_round(&[READY; 2], 9).shared.remove(0);
        calls.push(Call { slot: Some(0), shared_bytes: Some(9), caller: 1 });
        calls.push(Call { slot: None, shared_bytes: Some(9), caller: 2 });
        assert_eq!(callers(&calls.next_round(&[SlotState::Taken; 2], 9)), (vec![], vec![]));
        calls.put_back(number, unsent);
        calls.end_request(&[0]);
        assert_eq!(callers(&calls.next_round(&[READY; 2], 9)), (vec![0, 1, 2], vec![]));
    }
}
