//! Table-driven tests of the individual decisions, and a random schedule that combines them.

use super::*;
use crate::client::runtime::{HashMap, HashSet};
use crate::client::send::dialog_pool::state::Dialogs;
use crate::client::statements::DialogSpec;

use fastrand::Rng;

fn spec() -> DialogSpec {
    DialogSpec::new("//t/from".parse().unwrap(), "//t/to".parse().unwrap())
}

fn handle(number: u128) -> ConversationHandle {
    ConversationHandle::from_uuid(uuid::Uuid::from_u128(number))
}

fn limits(sends: u64, bytes: u64, seconds: u64) -> UseLimits {
    UseLimits { sends: Some(sends), bytes: Some(bytes), age: Some(Duration::from_secs(seconds)) }
}

#[test]
fn a_slot_is_reused_until_one_limit_is_reached() {
    let start = Instant::now();
    let limits = limits(10, 1_000, 60);
    let table = [
        (0, 0, 0, Decision::Reuse(handle(1))),
        (9, 999, 59, Decision::Reuse(handle(1))),
        (10, 0, 0, Decision::Retire(handle(1))),
        (1, 1_000, 0, Decision::Retire(handle(1))),
        (1, 1, 60, Decision::Retire(handle(1))),
    ];
    for (sends, bytes, seconds, expected) in table {
        let mut slot = Slot::default();
        assert_eq!(slot.decide(&limits, start, |_| true), Decision::Begin);
        slot.begun(handle(1), start);
        slot.sent(sends, bytes, start);
        let now = start + Duration::from_secs(seconds);
        assert_eq!(slot.decide(&limits, now, |_| true), expected, "{sends} {bytes} {seconds}");
        assert_eq!(slot.decide(&limits, now, |_| false), Decision::Begin, "the peer ended it");
        assert_eq!(
            slot.decide(&UseLimits::default(), now, |_| true),
            Decision::Reuse(handle(1)),
            "without limits"
        );
    }
}

#[test]
fn the_call_that_reaches_a_limit_is_known_beforehand() {
    let mut slot = Slot::default();
    assert!(slot.fills_up(&limits(5, 100, 1), 5, 0), "a new dialog counts from 0");
    slot.begun(handle(1), Instant::now());
    slot.sent(3, 50, Instant::now());
    assert!(!slot.fills_up(&limits(5, 100, 1), 1, 49));
    assert!(slot.fills_up(&limits(5, 100, 1), 2, 0));
    assert!(slot.fills_up(&limits(5, 100, 1), 1, 50));
    assert!(!slot.fills_up(&UseLimits::default(), 1_000_000, 1 << 40));
}

#[test]
fn a_dialog_is_idle_by_the_time_of_its_last_send_and_an_empty_slot_never() {
    let start = Instant::now();
    let minute = Duration::from_secs(60);
    let mut slot = Slot::default();
    assert!(!slot.is_idle(Duration::ZERO, start));
    slot.begun(handle(1), start);
    assert!(slot.is_idle(minute, start + minute) && !slot.is_idle(minute, start + minute / 2));
    slot.sent(1, 1, start + minute);
    assert!(!slot.is_idle(minute, start + minute) && slot.is_idle(minute, start + minute * 2));
}

#[test]
fn a_key_always_has_the_same_slot_and_keys_spread_over_all() {
    let slots: HashSet<usize> = (0..100).map(|key| slot_of_key(&key.to_string(), 4)).collect();
    assert_eq!(slots.len(), 4);
    assert_eq!(slot_of_key("customer-7", 4), slot_of_key("customer-7", 4));
    assert_eq!(slot_of_key("any", 1), 0);
}

#[test]
fn the_slot_of_a_key_is_the_same_in_every_version_since_processes_must_agree() {
    let slots: Vec<usize> = ["a", "b", "customer-7", "größe"].map(|key| slot_of_key(key, 16)).to_vec();
    assert_eq!(slots, [6, 13, 7, 14]);
}

#[test]
fn a_doubtful_dialog_is_verified_before_its_next_use_but_not_once_it_is_known_to_be_over() {
    let mut slot = Slot::default();
    let now = Instant::now();
    slot.begun(handle(1), now);
    slot.doubt();
    assert_eq!(slot.decide(&UseLimits::default(), now, |_| true), Decision::Verify(handle(1)));
    assert_eq!(slot.decide(&UseLimits::default(), now, |_| false), Decision::Begin);
    slot.trust();
    assert_eq!(slot.decide(&UseLimits::default(), now, |_| true), Decision::Reuse(handle(1)));
}

/// The model that the random schedule drives: some slots, their dialogs, and an independent count of the sends.
struct Model {
    slots: Vec<Slot>,
    dialogs: Dialogs,
    now: Instant,
    next: u128,
    sent_on: HashMap<ConversationHandle, u64>,
}

impl Model {
    fn send(&mut self, slot: usize, limits: &UseLimits, sends: u64) {
        let decision =
            self.slots[slot].decide(limits, self.now, |conversation| self.dialogs.is_open(conversation));
        let conversation = match decision {
            Decision::Reuse(conversation) | Decision::Verify(conversation) => {
                self.dialogs.reused();
                conversation
            }
            Decision::Retire(old) => {
                self.slots[slot].clear();
                self.dialogs.retired(old, &spec(), self.now);
                self.begin(slot)
            }
            Decision::Begin => self.begin(slot),
        };
        let fills_up = self.slots[slot].fills_up(limits, sends, 0);
        self.slots[slot].sent(sends, 0, Instant::now());
        *self.sent_on.entry(conversation).or_default() += sends;
        if fills_up {
            self.slots[slot].clear();
            self.dialogs.retired(conversation, &spec(), self.now);
        }
    }

    fn begin(&mut self, slot: usize) -> ConversationHandle {
        self.next += 1;
        let conversation = handle(self.next);
        self.slots[slot].begun(conversation, self.now);
        self.dialogs.begun(conversation);
        conversation
    }
}

#[test]
fn a_random_schedule_never_loses_a_dialog_from_the_books_nor_overfills_one() {
    let limits = limits(20, u64::MAX, 30);
    let mut model = Model {
        slots: (0..4).map(|_| Slot::default()).collect(),
        dialogs: Dialogs::default(),
        now: Instant::now(),
        next: 0,
        sent_on: HashMap::default(),
    };
    let mut numbers = Rng::with_seed(42);
    for _ in 0..20_000 {
        model.now += Duration::from_millis(numbers.u64(..500));
        let slot = numbers.u64(..4) as usize;
        match numbers.u64(..20) {
            0 => drop(model.dialogs.peer_ended(handle(u128::from(numbers.u64(..model.next as u64 + 1))))),
            1 => {
                if let Some(conversation) = model.slots[slot].clear() {
                    model.dialogs.died(conversation);
                }
            }
            _ => model.send(slot, &limits, 1 + numbers.u64(..5)),
        }
        let stats = model.dialogs.stats(Duration::MAX, model.now);
        assert_eq!(u128::from(stats.begun), model.next);
        assert!(stats.open <= 4, "{stats:?}");
        assert!(stats.retiring <= stats.retired, "{stats:?}");
        assert!(
            stats.open + stats.retired + stats.replaced + stats.ended_by_peer >= stats.begun,
            "{stats:?}"
        );
    }
    let fullest = model.sent_on.values().max().copied().unwrap();
    assert!((20..25).contains(&fullest), "{fullest}");
}
