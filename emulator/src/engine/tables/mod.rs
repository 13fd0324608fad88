//! What statements do to rows of tables, which triggers that fires, and what change tracking notes of it.
//!
//! It does not evaluate expressions or run triggers.

pub(super) mod change_tracking;
pub(super) mod rows;
mod tracking_errors;
pub(super) mod triggers;
