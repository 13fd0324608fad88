//! What the engine does when a test asks for a fault: conversations that break, sessions that die, events
//! that are late.
//!
//! This module must not know which occasion calls for a fault; that is `crate::faults`.

mod broken_conversations;
mod held_acknowledgements;
pub(super) mod injection;
