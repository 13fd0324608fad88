//! What statements do to rows of tables, which triggers that fires, and what change tracking notes of it.
//!
//! This module must not know expressions or what a trigger's text means.

pub(super) mod change_tracking;
pub(super) mod rows;
mod tracking_errors;
pub(super) mod triggers;
