//! The engine's side of fault injection for tests: broken conversations, killed sessions and delayed events.
//!
//! `crate::faults` decides when a fault is injected.

mod broken_conversations;
mod held_acknowledgements;
pub(super) mod injection;
