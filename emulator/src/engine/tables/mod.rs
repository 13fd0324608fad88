//! Changes to table rows, the triggers they fire, and how change tracking records them.
//!
//! It does not evaluate expressions or run triggers.

pub(super) mod change_tracking;
pub(super) mod rows;
mod tracking_errors;
pub(super) mod triggers;
