//! What the engine does when a test asks for a fault: conversations that break, sessions that die, events
//! that are late.
//!
//! `crate::faults` decides when a fault is injected.

mod broken_conversations;
mod held_acknowledgements;
pub(super) mod injection;
