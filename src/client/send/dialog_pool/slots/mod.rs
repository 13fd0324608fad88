//! A destination has a fixed number of slots. Each holds one dialog, and is leased to one call at a time.
//!
//! `lease` gives a call its slot, and `in_use` prepares the slot's dialog by the rules in `slot`. `borrowed` lends a slot
//! to a transaction on another connection.

mod borrowed;
pub(super) mod groups;
mod in_use;
mod lease;
mod own_queue;
mod slot;

pub(crate) use borrowed::BorrowedSlot;
pub(super) use in_use::{SlotInUse, UnknownBegin};
pub(super) use lease::{Lease, SlotLock, Slots};
pub(super) use own_queue::HiddenServices;
pub(super) use slot::{Decision, Room, Slot, UseLimits, slot_of_key, stable_hash, storable_key};
